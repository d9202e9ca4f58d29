"""Fills a cluster with every kind of key, material state, grant and principal, and lists the
calls that read it all back."""

from __future__ import annotations

import json
import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Sequence
from typing import Any

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding

import xks_proxy
from processes import ACCOUNT, AP, EU, REGIONS, US, CallFailed, Cluster, Json, wait_for

HSM_CLUSTERS = ["cluster-snapshotaaa", "cluster-tailaaaaaaa"]
CERTIFICATE = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
ROOT = f"arn:aws:iam::{ACCOUNT}:root"
HOUR_S, DAY_S = 3600, 86400
MESSAGE = b64encode(b"stored by an earlier release").decode()
CONTEXT = {"purpose": "upgrade"}

MATERIAL = b64encode(bytes(range(32))).decode()
FIXED_KEYS = [
    {"id": f"mrk-{number:032x}", "account": ACCOUNT, "region": US, "replicas": [EU]}
    | {"origin": origin, "materials": [{"bytes": MATERIAL}]}
    for number, origin in enumerate(("AWS_KMS", "EXTERNAL"), 1)
]
KEY_IN_USE = {
    "name": "in-use",
    "account": ACCOUNT,
    "region": US,
    "replicas": [EU],
    "origin": "EXTERNAL",
    "aliases": ["alias/in-use"],
    "materials": [
        {"number": 1, "state": "NON_CURRENT", "description": "first"},
        {"number": 2, "state": "CURRENT", "expires_by_region": {EU: "300d"}},
        {"number": 3, "state": "PENDING_ROTATION", "regions": [US]},
    ],
    "overrides": {EU: {"state": "Disabled", "description": "standby"}},
}
ROUNDS = ("snapshot", "tail")
SEED = {
    "version": 4,
    "cloud_hsm_clusters": HSM_CLUSTERS,
    "accounts": [
        {
            "id": ACCOUNT,
            "organization": {"id": "o-a1b2c3d4e5"},
            "oidc_providers": [{"url": "https://seeded.example.com"}],
            "users": [
                {
                    "name": f"seeded-{it}",
                    "access_keys": [{"id": f"AKIA{it.upper():A<16}", "secret": it}],
                }
                for it in ROUNDS
            ],
        }
    ],
    "keys": [
        *FIXED_KEYS,
        KEY_IN_USE,
        *(
            {"name": it, "account": ACCOUNT, "region": US, "aliases": [f"alias/seeded-{it}"]}
            for it in ROUNDS
        ),
    ],
}
LOCAL_KMS_KEY = "00000000-0000-4000-8000-000000000002"
LOCAL_KMS_SEED = {
    "Keys": [{"Metadata": {"KeyId": LOCAL_KMS_KEY}, "BackingKeys": [bytes(range(32)).hex()]}]
}
LOCALSTACK_TAGS = [
    {"TagKey": "_custom_id_", "TagValue": "00000000-0000-4000-8000-000000000001"},
    {"TagKey": "_custom_key_material_", "TagValue": MATERIAL},
]

# Usage and algorithm of each key spec.
SPECS = {
    "RSA_2048": ("ENCRYPT_DECRYPT", "RSAES_OAEP_SHA_256"),
    "RSA_3072": ("SIGN_VERIFY", "RSASSA_PSS_SHA_256"),
    "RSA_4096": ("SIGN_VERIFY", "RSASSA_PKCS1_V1_5_SHA_256"),
    "ECC_NIST_P256": ("SIGN_VERIFY", "ECDSA_SHA_256"),
    "ECC_NIST_P384": ("KEY_AGREEMENT", "ECDH"),
    "ECC_NIST_P521": ("SIGN_VERIFY", "ECDSA_SHA_512"),
    "ECC_SECG_P256K1": ("SIGN_VERIFY", "ECDSA_SHA_256"),
    "ECC_NIST_EDWARDS25519": ("SIGN_VERIFY", "ED25519_SHA_512"),
    "ML_DSA_44": ("SIGN_VERIFY", "ML_DSA_SHAKE_256"),
    "ML_KEM_512": ("ENCAPSULATE_DECAPSULATE", ""),
    "HMAC_256": ("GENERATE_VERIFY_MAC", "HMAC_SHA_256"),
    "HMAC_512": ("GENERATE_VERIFY_MAC", "HMAC_SHA_512"),
}


def policy(sid: str) -> str:
    allow = {"Effect": "Allow", "Principal": {"AWS": ROOT}, "Action": "kms:*", "Resource": "*"}
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Sid": sid} | allow]})


def proxy_with_keys() -> xks_proxy.XksProxy:
    proxy = xks_proxy.XksProxy()
    proxy.keys["frozen"] = xks_proxy.ExternalKey(secret=bytes(range(32)))
    return proxy


class Workload:
    """`reads` are calls of KMS without their responses, `queries` the same for IAM and STS, and
    `imports` requests of ImportKeyMaterial that were prepared and never sent."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.reads: list[Json] = []
        self.queries: list[Json] = []
        self.imports: list[Json] = []
        # Keys whose change ends only after the restart, at a time that differs from run to run.
        self.unfinished: list[str] = []

    def run(self, force_snapshot: Callable[[], None]) -> None:
        """Does everything twice: once for the snapshot, and once for the log after it."""
        self.fixed_material()
        self.rotates_automatically()
        self.scheduled_for_deletion(7)
        self.imported("expired", valid_for_s=HOUR_S)
        self.advance(2 * HOUR_S)
        self.rotates_automatically()
        self.advance(83 * DAY_S)
        self.scheduled_for_deletion(7)
        self.advance(7 * DAY_S - HOUR_S)
        self.round("snapshot")
        force_snapshot()
        self.imported("expired", valid_for_s=HOUR_S)
        self.advance(2 * HOUR_S)
        self.round("tail")
        # Longer than the last session lasts.
        self.cluster.command("clock", "advance", "2h", "--keep-sessions")

    def round(self, name: str) -> None:
        self.key_specs()
        self.generated(name)
        self.imported_material()
        self.multi_region()
        self.cloud_hsm(name)
        self.kms("DescribeKey", KeyId={"snapshot": "alias/aws/s3", "tail": "alias/aws/ebs"}[name])
        self.principals(name)
        self.recreated_role(name)
        self.changed_seed(name)

    def kms(self, operation: str, region: str = US, **request: Any) -> Json:
        """Retries, since most calls need an earlier change to have reached another region."""
        return wait_for(lambda: self.cluster.kms(region, operation, **request))

    def read(self, operation: str, region: str = US, **request: Any) -> None:
        self.reads.append({"region": region, "operation": operation, "request": request})

    def advance(self, seconds: int) -> None:
        self.cluster.command("clock", "advance", f"{seconds}s")

    def create(self, description: str, *replicas: str, **request: Any) -> str:
        request |= {"MultiRegion": True} if replicas else {}
        key = self.kms("CreateKey", Description=description, **request)["KeyMetadata"]["KeyId"]
        if request.get("Origin") != "EXTERNAL":
            self.replicate(key, *replicas)
        return key

    def replicate(self, key: str, *regions: str) -> None:
        for region in regions:
            tags = [{"TagKey": "region", "TagValue": region}]
            self.kms("ReplicateKey", KeyId=key, ReplicaRegion=region, Tags=tags)
            self.kms("DescribeKey", region, KeyId=key)

    def encrypt(self, key: str, *regions: str) -> None:
        blobs = [
            self.kms(operation, KeyId=key, EncryptionContext=CONTEXT, **request)["CiphertextBlob"]
            for operation, request in [
                ("Encrypt", {"Plaintext": MESSAGE}),
                ("GenerateDataKey", {"KeySpec": "AES_256"}),
            ]
        ]
        for blob in blobs:
            for region in (US, *regions):
                self.read("Decrypt", region, CiphertextBlob=blob, EncryptionContext=CONTEXT)

    def rotate(self, key: str, *regions: str) -> None:
        self.kms("RotateKeyOnDemand", KeyId=key)

        def has_ended() -> None:
            for region in (US, *regions):
                status = self.cluster.kms(region, "GetKeyRotationStatus", KeyId=key)
                assert "OnDemandRotationStartDate" not in status

        wait_for(has_ended)

    def stretch(self, phase: str, key: str) -> None:
        """Holds a phase of a key in one region until the cluster is killed."""
        self.unfinished.append(key)
        self.cluster.command("chaos", "stretch", AP, phase, "--key", key)

    def fixed_material(self) -> None:
        """The keys of `SEED`, and one with LocalStack's tags."""
        for key in FIXED_KEYS:
            self.encrypt(key["id"], EU)
        self.encrypt("alias/in-use")
        self.encrypt(self.create("custom ID and material", Tags=LOCALSTACK_TAGS))

    def rotates_automatically(self) -> None:
        key = self.create("rotates automatically", EU)
        self.encrypt(key, EU)
        self.kms("EnableKeyRotation", KeyId=key, RotationPeriodInDays=90)

    def scheduled_for_deletion(self, days: int) -> None:
        key = self.create("is deleted", EU)
        self.kms("ScheduleKeyDeletion", EU, KeyId=key, PendingWindowInDays=days)
        self.kms("ScheduleKeyDeletion", KeyId=key, PendingWindowInDays=30)
        self.kms("ScheduleKeyDeletion", KeyId=self.create("is deleted"), PendingWindowInDays=days)

    def key_specs(self) -> None:
        for spec, (usage, algorithm) in SPECS.items():
            key = self.create(spec, KeySpec=spec, KeyUsage=usage)
            if usage == "GENERATE_VERIFY_MAC":
                self.read("GenerateMac", KeyId=key, Message=MESSAGE, MacAlgorithm=algorithm)
            elif usage == "SIGN_VERIFY":
                request = {"KeyId": key, "Message": MESSAGE, "SigningAlgorithm": algorithm}
                self.read("Verify", Signature=self.kms("Sign", **request)["Signature"], **request)
            elif usage == "ENCRYPT_DECRYPT":
                request = {"KeyId": key, "EncryptionAlgorithm": algorithm}
                blob = self.kms("Encrypt", Plaintext=MESSAGE, **request)["CiphertextBlob"]
                self.read("Decrypt", CiphertextBlob=blob, **request)
            elif usage == "KEY_AGREEMENT":
                public = self.kms("GetPublicKey", KeyId=key)["PublicKey"]
                request = {"KeyId": key, "PublicKey": public, "KeyAgreementAlgorithm": algorithm}
                self.read("DeriveSharedSecret", **request)
            else:
                self.read("GetPublicKey", KeyId=key)

    def generated(self, name: str) -> None:
        key = self.create("rotated twice", Policy=policy("Own"))
        for _ in range(2):
            self.encrypt(key)
            self.rotate(key)
        self.encrypt(key)
        self.kms("TagResource", KeyId=key, Tags=[{"TagKey": it, "TagValue": name} for it in "ab"])
        self.kms("UntagResource", KeyId=key, TagKeys=["a"])
        for _ in range(2):
            self.kms("EnableKeyRotation", KeyId=key, RotationPeriodInDays=200)
        disabled = self.create("disabled")
        self.kms("CreateAlias", AliasName=f"alias/{name}", TargetKeyId=disabled)
        self.kms("UpdateAlias", AliasName=f"alias/{name}", TargetKeyId=key)
        self.kms("DisableKey", KeyId=disabled)
        self.scheduled_for_deletion(30)

        role = f"arn:aws:iam::{ACCOUNT}:role/reader"
        if name == "snapshot":
            self.create_role("reader")
        for grant in [
            {"GranteePrincipal": role, "Constraints": {"EncryptionContextSubset": CONTEXT}},
            {"GranteePrincipal": ROOT, "Constraints": {"EncryptionContextEquals": CONTEXT}},
            {"GranteePrincipal": ROOT, "RetiringPrincipal": role, "Name": name},
            {
                "GranteeServicePrincipal": "logs.amazonaws.com",
                "RetiringServicePrincipal": "logs.amazonaws.com",
                "Constraints": {"SourceArn": f"arn:aws:logs:{US}:{ACCOUNT}:log-group:orders"},
            },
        ]:
            token = self.kms("CreateGrant", KeyId=key, Operations=["Decrypt"], **grant)[
                "GrantToken"
            ]
            self.read("DescribeKey", KeyId=key, GrantTokens=[token])
        revoked = self.kms("CreateGrant", KeyId=key, Operations=["Encrypt"], GranteePrincipal=ROOT)
        self.kms("RevokeGrant", KeyId=key, GrantId=revoked["GrantId"])

    def import_request(self, key: str, number: int, region: str, **request: Any) -> Json:
        wrapping = {"WrappingAlgorithm": "RSAES_OAEP_SHA_256", "WrappingKeySpec": "RSA_2048"}
        parameters = self.kms("GetParametersForImport", region, KeyId=key, **wrapping)
        public_key = serialization.load_der_public_key(b64decode(parameters["PublicKey"]))
        oaep = padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), None)
        wrapped = public_key.encrypt(bytes([number] * 32), oaep)
        request = {"ExpirationModel": "KEY_MATERIAL_DOES_NOT_EXPIRE"} | request
        if valid_for_s := request.pop("valid_for_s", None):
            now = parameters["ParametersValidTo"] - DAY_S
            request |= {"ExpirationModel": "KEY_MATERIAL_EXPIRES", "ValidTo": now + valid_for_s}
        return request | {
            "KeyId": key,
            "ImportToken": parameters["ImportToken"],
            "EncryptedKeyMaterial": b64encode(wrapped).decode(),
        }

    def import_material(self, key: str, number: int, region: str = US, **request: Any) -> Json:
        if region == US and number > 1:
            request["ImportType"] = "NEW_KEY_MATERIAL"
        request = self.import_request(key, number, region, **request)
        return self.kms("ImportKeyMaterial", region, **request)

    def imported(self, description: str, *replicas: str, **request: Any) -> str:
        key = self.create(description, *replicas, Origin="EXTERNAL")
        self.import_material(key, 1, **request)
        self.replicate(key, *replicas)
        for region in replicas:
            self.import_material(key, 1, region)
        return key

    def imported_material(self) -> None:
        self.imports.append(self.import_request(self.create("empty", Origin="EXTERNAL"), 1, US))
        self.encrypt(self.imported("expires", valid_for_s=300 * DAY_S))
        self.kms("DeleteImportedKeyMaterial", KeyId=self.imported("material deleted"))

        key = self.imported("rotated, and a replica lacks the next material", EU, AP)
        self.encrypt(key, EU, AP)
        for region in REGIONS:
            self.import_material(key, 2, region)
        self.rotate(key, EU, AP)
        self.encrypt(key, EU, AP)
        for region in (US, EU):
            self.import_material(key, 3, region)

        key = self.imported("rotated before it had a replica", MultiRegion=True)
        self.import_material(key, 2)
        self.rotate(key)
        self.import_material(key, 3, KeyMaterialDescription="pending rotation")

    def multi_region(self) -> None:
        key = self.create("rotated, replicated and moved", MultiRegion=True)
        self.rotate(key)
        self.replicate(key, EU, AP)
        self.rotate(key, EU, AP)
        self.encrypt(key, EU, AP)
        self.kms("UpdatePrimaryRegion", KeyId=key, PrimaryRegion=EU)

        key = self.create("killed during a rotation", EU, AP)
        self.encrypt(key, EU, AP)
        self.stretch("prepare", key)
        self.kms("RotateKeyOnDemand", KeyId=key)

        key = self.create("killed while the primary moves", AP)
        self.stretch("updating", key)
        self.kms("UpdatePrimaryRegion", KeyId=key, PrimaryRegion=AP)

    def key_in_store(self, origin: str, key: Json, **store: Any) -> None:
        store_id = self.kms("CreateCustomKeyStore", **store)["CustomKeyStoreId"]
        self.kms("ConnectCustomKeyStore", CustomKeyStoreId=store_id)
        self.encrypt(self.create(origin, Origin=origin, CustomKeyStoreId=store_id, **key))

    def cloud_hsm(self, name: str) -> None:
        self.key_in_store(
            "AWS_CLOUDHSM",
            {},
            CustomKeyStoreName=name,
            CloudHsmClusterId=f"cluster-{name:a<11}",
            TrustAnchorCertificate=CERTIFICATE,
            KeyStorePassword="kmsuser-password",
        )

    def external_key_store(self) -> None:
        self.key_in_store(
            "EXTERNAL_KEY_STORE",
            {"XksKeyId": "frozen"},
            CustomKeyStoreName="external",
            CustomKeyStoreType="EXTERNAL_KEY_STORE",
            XksProxyConnectivity="PUBLIC_ENDPOINT",
            XksProxyUriEndpoint=f"https://{xks_proxy.HOST}",
            XksProxyUriPath=xks_proxy.PATH,
            XksProxyAuthenticationCredential={
                "AccessKeyId": xks_proxy.ACCESS_KEY_ID,
                "RawSecretAccessKey": xks_proxy.SECRET,
            },
        )

    def iam(self, action: str, service: str = "iam", **request: str) -> dict[str, str]:
        """Returns the text of each element of the response."""
        xml = self.cluster.query(service, {"Action": action} | request)
        return dict(re.findall(r"<(\w+)>([^<]*)</", xml))

    def create_role(self, name: str) -> str:
        trust = {
            "Effect": "Allow",
            "Principal": {"AWS": ROOT},
            "Action": ["sts:AssumeRole", "sts:SetSourceIdentity"],
        }
        document = json.dumps({"Version": "2012-10-17", "Statement": [trust]})
        return self.iam("CreateRole", RoleName=name, AssumeRolePolicyDocument=document)["Arn"]

    def principals(self, name: str) -> None:
        allow = {"Effect": "Allow", "Action": "kms:*", "Resource": "*"}
        document = json.dumps({"Version": "2012-10-17", "Statement": [allow]})
        managed = self.iam("CreatePolicy", PolicyName=name, PolicyDocument=document)["Arn"]
        self.iam("CreateUser", UserName=name)
        self.iam("PutUserPolicy", UserName=name, PolicyName="inline", PolicyDocument=document)
        self.iam("CreateGroup", GroupName=name)
        self.iam("AddUserToGroup", UserName=name, GroupName=name)
        role = self.create_role(name)
        self.iam("AttachRolePolicy", RoleName=name, PolicyArn=managed)
        user = self.iam("CreateAccessKey", UserName=name)
        session = self.iam(
            "AssumeRole", "sts", RoleArn=role, RoleSessionName=name, SourceIdentity=name
        )
        service = {"snapshot": "autoscaling", "tail": "rds"}[name]
        linked = self.iam("CreateServiceLinkedRole", AWSServiceName=f"{service}.amazonaws.com")
        issuer = {"Url": f"https://{name}.example.com", "ClientIDList.member.1": name}
        provider = self.iam("CreateOpenIDConnectProvider", **issuer)["OpenIDConnectProviderArn"]
        for request in [
            {"Action": "GetOpenIDConnectProvider", "OpenIDConnectProviderArn": provider},
            {"Action": "GetRole", "RoleName": linked["RoleName"]},
            {"Action": "GetUserPolicy", "UserName": name, "PolicyName": "inline"},
            {"Action": "ListAccessKeys", "UserName": name},
            {"Action": "GetGroup", "GroupName": name},
            {"Action": "GetRole", "RoleName": name},
            {"Action": "ListAttachedRolePolicies", "RoleName": name},
        ]:
            self.queries.append({"service": "iam", "request": request})
        # The session of the first round expires before the second.
        for issued in (user, session) if name == "tail" else (user,):
            names = ("AccessKeyId", "SecretAccessKey", "SessionToken")
            credentials = [issued[it] for it in names if it in issued]
            request = {"Action": "GetCallerIdentity"}
            self.queries.append({"service": "sts", "request": request, "credentials": credentials})

    def recreated_role(self, name: str) -> None:
        """The key policy and the grant keep the unique ID of the deleted role."""
        role = self.create_role(f"recreated-{name}")
        document = json.loads(policy("Bound"))
        document["Statement"][0]["Principal"]["AWS"] = [ROOT, role]
        key = self.create("names a deleted role", Policy=json.dumps(document))
        self.kms("CreateGrant", KeyId=key, Operations=["Decrypt"], GranteePrincipal=role)
        self.iam("DeleteRole", RoleName=f"recreated-{name}")
        self.create_role(f"recreated-{name}")

    def changed_seed(self, name: str) -> None:
        """Changes that a restart with the same seed file keeps."""
        seeded = f"seeded-{name}"
        key = self.kms("DescribeKey", KeyId=f"alias/{seeded}")["KeyMetadata"]["KeyId"]
        self.kms("DeleteAlias", AliasName=f"alias/{seeded}")
        self.kms("DisableKey", KeyId=key)
        self.iam("DeleteAccessKey", UserName=seeded, AccessKeyId=f"AKIA{name.upper():A<16}")
        request = {"Action": "ListAccessKeys", "UserName": seeded}
        self.queries.append({"service": "iam", "request": request})

    def read_back(self, cluster: Cluster, regions: Sequence[str] = REGIONS) -> Json:
        """The noted reads and those of every key in `regions`, with the responses of `cluster`."""
        for region in regions:
            self.read("DescribeCustomKeyStores", region)
            self.read("ListAliases", region, Limit=100)
            self.read("ListKeys", region, Limit=1000)
            for key in cluster.kms(region, "ListKeys", Limit=1000)["Keys"]:
                for operation in (
                    *("DescribeKey", "GetKeyPolicy", "GetKeyRotationStatus"),
                    *("ListGrants", "ListResourceTags"),
                ):
                    self.read(operation, region, KeyId=key["KeyId"])
                all_materials = {"IncludeKeyMaterial": "ALL_KEY_MATERIAL"}
                self.read("ListKeyRotations", region, KeyId=key["KeyId"], **all_materials)
        reads = []
        for read in self.reads:
            try:
                response = cluster.kms(read["region"], read["operation"], **read["request"])
            except CallFailed:
                # Not every key has a rotation status, or materials to list.
                if read["operation"] not in ("GetKeyRotationStatus", "ListKeyRotations"):
                    raise
                continue
            if read["request"].get("KeyId") in self.unfinished:
                for rotation in response.get("Rotations", []):
                    rotation.pop("RotationDate", None)
            reads.append(read | {"response": response})
        queries = [it | {"response": cluster.query(**it)} for it in self.queries]
        return {"reads": reads, "queries": queries, "imports": self.imports}
