"""Which error wins: parameters, then key usage, key state, and key spec."""

import pytest

from calls import create_key, refused
from cluster import ACCOUNT, US
from wire import violations


@pytest.mark.parametrize(
    ("operation", "if_disabled"),
    [
        ("enable_key_rotation", "DisabledException"),
        ("rotate_key_on_demand", "DisabledException"),
        ("get_public_key", "UnsupportedOperationException"),
    ],
)
def test_the_state_comes_before_the_spec(kms, operation, if_disabled):
    arn = create_key(kms, KeySpec="HMAC_256", KeyUsage="GENERATE_VERIFY_MAC")["Arn"]
    for change, code in (
        (kms.enable_key, "UnsupportedOperationException"),
        (kms.disable_key, if_disabled),
        (kms.schedule_key_deletion, "KMSInvalidStateException"),
    ):
        change(KeyId=arn)
        with refused(code):
            getattr(kms, operation)(KeyId=arn)


def test_an_rsa_key_generates_no_data_key(kms):
    arn = create_key(kms, KeySpec="RSA_2048", KeyUsage="ENCRYPT_DECRYPT")["Arn"]
    message = "You cannot generate a data key with an asymmetric CMK"
    for call in (kms.generate_data_key, kms.generate_data_key_without_plaintext):
        with refused("InvalidKeyUsageException", message):
            call(KeyId=arn, KeySpec="AES_256")
    kms.disable_key(KeyId=arn)
    with refused("DisabledException"):
        kms.generate_data_key(KeyId=arn, KeySpec="AES_256")


@pytest.mark.parametrize(
    ("operation", "member"), [("Decrypt", "KeyId"), ("ReEncrypt", "DestinationKeyId")]
)
def test_a_missing_ciphertext_comes_before_the_key_lookup(wire, operation, member):
    assert violations(wire.call(operation, {member: "alias/missing"})) == {
        "Value null at 'ciphertextBlob' failed to satisfy constraint: Member must not be null"
    }


def test_a_malformed_id_in_an_arn_is_not_quoted(kms):
    with refused("NotFoundException", "Invalid keyId orders"):
        kms.describe_key(KeyId=f"arn:aws:kms:{US}:{ACCOUNT}:key/orders")


def test_missing_material_comes_before_the_spec(kms):
    arn = create_key(kms, Origin="EXTERNAL")["Arn"]
    with refused("KMSInvalidStateException", f"{arn} is pending import."):
        kms.get_public_key(KeyId=arn)
