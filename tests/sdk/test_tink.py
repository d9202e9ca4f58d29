"""Tink for Python, unmodified: envelope encryption under a key of Meridian."""

import configparser

import pytest
import tink
from tink import aead
from tink.integration import awskms

from calls import create_key
from cluster import ACCOUNT, EU, US
from key_set import KeySet

pytestmark = pytest.mark.slow


@pytest.fixture
def envelope(cluster, tmp_path, monkeypatch):
    """Makes Tink's AEAD for a key: data keys of its own under the named one."""
    aead.register()
    monkeypatch.setenv("AWS_ENDPOINT_URL_KMS", cluster.endpoint)
    credentials = tmp_path / "credentials"
    file = configparser.ConfigParser()
    file["default"] = {"aws_access_key_id": ACCOUNT, "aws_secret_access_key": "any-secret"}
    with credentials.open("w") as out:
        file.write(out)

    def of(arn: str) -> aead.Aead:
        uri = f"aws-kms://{arn}"
        remote = awskms.AwsKmsClient(uri, str(credentials)).get_aead(uri)
        return aead.KmsEnvelopeAead(aead.aead_key_templates.AES256_GCM, remote)

    return of


def test_what_tink_encrypts_it_decrypts(cluster, envelope):
    arn = create_key(cluster.kms(US))["Arn"]
    ciphertext = envelope(arn).encrypt(b"a secret", b"associated")
    assert envelope(arn).decrypt(ciphertext, b"associated") == b"a secret"
    with pytest.raises(tink.TinkError):
        envelope(arn).decrypt(ciphertext, b"other")


def test_a_ciphertext_is_read_in_every_region_after_a_rotation(cluster, envelope):
    keys = KeySet(cluster, US, EU)
    before = envelope(keys.arn(US)).encrypt(b"a secret", b"")
    keys.rotate_to_new_material()
    after = envelope(keys.arn(EU)).encrypt(b"a secret", b"")
    for ciphertext in (before, after):
        for region in (US, EU):
            assert envelope(keys.arn(region)).decrypt(ciphertext, b"") == b"a secret"
