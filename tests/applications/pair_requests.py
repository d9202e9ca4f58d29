"""A request for every KMS operation. Nothing here says which one depends on which.

A request is named by its operation, which may be followed by words that tell variants apart.
"""

import json
from dataclasses import dataclass, field
from typing import NamedTuple

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from wrapping import WRAPPING_ALGORITHM, WRAPPING_KEY_SPEC

US, EU = "us-east-1", "eu-west-1"
OTHER_REGION = {US: EU, EU: US}
ROOT = "arn:aws:iam::000000000000:root"
STATEMENT = {"Effect": "Allow", "Principal": {"AWS": ROOT}, "Action": "kms:*", "Resource": "*"}
POLICY = json.dumps({"Version": "2012-10-17", "Statement": [STATEMENT]})
PEER_KEY = ec.generate_private_key(ec.SECP256R1()).public_key()
PEER_KEY_DER = PEER_KEY.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)


class Request(NamedTuple):
    name: str
    region: str

    @property
    def operation(self):
        return self.name.split()[0]

    def __str__(self):
        return f"{self.name} in {self.region}"

    @staticmethod
    def parse(text):
        return Request(*text.split(" in "))


@dataclass
class Inputs:
    """What the requests to one region refer to. Each default names something that is absent."""

    region: str
    key_parameters: dict = field(default_factory=dict)
    key: str = "mrk-" + "0" * 32
    other_key: str = "mrk-" + "1" * 32
    store: str = "cks-" + "0" * 17
    grant: str = "0" * 64
    new_grant: str = "1" * 64
    new_grant_token: str = "none"
    new_material_id: str = "2" * 64
    # A ciphertext, signature or MAC of the key.
    output: bytes = b"none"
    other_ciphertext: bytes = b"none"
    import_token: bytes = b"none"
    material: bytes = b"none"
    new_material: bytes = b"none"


def reads(inputs):
    key = {"KeyId": inputs.key}
    data_key = key | {"KeySpec": "AES_256"}
    key_pair = key | {"KeyPairSpec": "ECC_NIST_P256"}
    signing = key | {"Message": b"x", "SigningAlgorithm": "ECDSA_SHA_256"}
    mac = key | {"Message": b"x", "MacAlgorithm": "HMAC_SHA_256"}
    encapsulation = key | {"EncapsulationAlgorithm": "ML_KEM"}
    wrapping = {"WrappingAlgorithm": WRAPPING_ALGORITHM, "WrappingKeySpec": WRAPPING_KEY_SPEC}
    return {
        "Decapsulate": encapsulation | {"SharedSecretCiphertextBlob": inputs.output},
        "Decrypt": {"CiphertextBlob": inputs.output},
        "DeriveSharedSecret": key | {"KeyAgreementAlgorithm": "ECDH", "PublicKey": PEER_KEY_DER},
        "DescribeCustomKeyStores": {},
        "DescribeKey": key,
        "DescribeKey by new alias": {"KeyId": "alias/new"},
        "Encapsulate": encapsulation,
        "Encrypt": key | {"Plaintext": b"x"},
        "Encrypt by alias": {"KeyId": "alias/old", "Plaintext": b"x"},
        "GenerateDataKey": data_key,
        "GenerateDataKeyPair": key_pair,
        "GenerateDataKeyPairWithoutPlaintext": key_pair,
        "GenerateDataKeyWithoutPlaintext": data_key,
        "GenerateMac": mac,
        "GenerateRandom": {"NumberOfBytes": 8},
        "GetKeyLastUsage": key,
        "GetKeyPolicy": key,
        "GetKeyRotationStatus": key,
        "GetParametersForImport": key | wrapping,
        "GetPublicKey": key,
        "ListAliases": key,
        "ListGrants": key,
        "ListKeyPolicies": key,
        "ListKeyRotations": key | {"IncludeKeyMaterial": "ALL_KEY_MATERIAL"},
        "ListKeys": {},
        "ListResourceTags": key,
        "ListRetirableGrants": {"RetiringPrincipal": ROOT},
        "ReEncrypt": {"CiphertextBlob": inputs.output, "DestinationKeyId": inputs.other_key},
        "ReEncrypt to the key": {
            "CiphertextBlob": inputs.other_ciphertext,
            "DestinationKeyId": inputs.key,
        },
        "Sign": signing,
        "Verify": signing | {"Signature": inputs.output},
        "VerifyMac": mac | {"Mac": inputs.output},
    }


def writes(inputs):
    key = {"KeyId": inputs.key}
    key_arn = {"KeyId": f"arn:aws:kms:{inputs.region}:000000000000:key/{inputs.key}"}
    store = {"CustomKeyStoreId": inputs.store}
    grant = {"GranteePrincipal": ROOT, "RetiringPrincipal": ROOT, "Operations": ["DescribeKey"]}
    importing = key | {
        "ImportToken": inputs.import_token,
        "ExpirationModel": "KEY_MATERIAL_DOES_NOT_EXPIRE",
    }
    new_material = {
        "EncryptedKeyMaterial": inputs.new_material,
        "ImportType": "NEW_KEY_MATERIAL" if inputs.region == US else "EXISTING_KEY_MATERIAL",
    }
    is_in_store = inputs.key_parameters.get("Origin") == "AWS_CLOUDHSM"
    return {
        "CancelKeyDeletion": key,
        "ConnectCustomKeyStore": store,
        "CreateAlias": {"AliasName": "alias/new", "TargetKeyId": inputs.key},
        "CreateAlias with the old name": {"AliasName": "alias/old", "TargetKeyId": inputs.key},
        "CreateCustomKeyStore": {
            "CustomKeyStoreName": "store",
            "CloudHsmClusterId": "cluster-aaaaaaaaaaa",
            "TrustAnchorCertificate": (
                "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n"
            ),
            "KeyStorePassword": "kmsuser-password",
        },
        "CreateGrant": key | grant,
        "CreateKey": inputs.key_parameters | (store if is_in_store else {"MultiRegion": True}),
        "DeleteAlias": {"AliasName": "alias/old"},
        "DeleteAlias with the new name": {"AliasName": "alias/new"},
        "DeleteCustomKeyStore": store,
        "DeleteImportedKeyMaterial": key,
        "DeleteImportedKeyMaterial of new material": {
            "KeyId": inputs.key,
            "KeyMaterialId": inputs.new_material_id,
        },
        "DisableKey": key,
        "DisableKeyRotation": key,
        "DisconnectCustomKeyStore": store,
        "EnableKey": key,
        "EnableKeyRotation": key,
        "ImportKeyMaterial": importing | {"EncryptedKeyMaterial": inputs.material},
        "ImportKeyMaterial of new material": importing | new_material,
        "PutKeyPolicy": key | {"Policy": POLICY},
        "ReplicateKey": key | {"ReplicaRegion": OTHER_REGION[inputs.region]},
        "RetireGrant": key_arn | {"GrantId": inputs.grant},
        "RetireGrant of the new grant": key_arn | {"GrantId": inputs.new_grant},
        "RetireGrant by new token": {"GrantToken": inputs.new_grant_token},
        "RevokeGrant": key | {"GrantId": inputs.grant},
        "RevokeGrant of the new grant": key | {"GrantId": inputs.new_grant},
        "RotateKeyOnDemand": key,
        "ScheduleKeyDeletion": key,
        "TagResource": key | {"Tags": [{"TagKey": "team", "TagValue": "new"}]},
        "UntagResource": key | {"TagKeys": ["team"]},
        "UpdateAlias": {"AliasName": "alias/old", "TargetKeyId": inputs.other_key},
        "UpdateAlias with the new name": {"AliasName": "alias/new", "TargetKeyId": inputs.key},
        "UpdateCustomKeyStore": store | {"NewCustomKeyStoreName": "renamed"},
        "UpdateKeyDescription": key | {"Description": "new"},
        "UpdatePrimaryRegion": key | {"PrimaryRegion": OTHER_REGION[inputs.region]},
    }


READS = tuple(reads(Inputs(US)))
WRITES = tuple(writes(Inputs(US)))
