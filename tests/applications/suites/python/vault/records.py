"""Envelope encryption of records, and direct encryption of tokens."""

import hashlib
from dataclasses import dataclass

from botocore.exceptions import ClientError

from vault import REPAIRED


@dataclass
class Sealed:
    data_key: bytes
    material: str
    body: bytes


def xor(key, data):
    stream = hashlib.shake_256(key).digest(len(data))
    return bytes(a ^ b for a, b in zip(data, stream, strict=True))


class Records:
    def __init__(self, regions, key):
        self.regions, self.key = regions, key

    def seal(self, record):
        request = {"KeyId": self.key, "KeySpec": "AES_256"}
        key = self.regions.with_failover(lambda kms: kms.generate_data_key(**request))
        material = self.current_material() if not REPAIRED else key["KeyMaterialId"]
        return Sealed(key["CiphertextBlob"], material, xor(key["Plaintext"], record))

    def current_material(self):
        key = self.regions.with_failover(lambda kms: kms.describe_key(KeyId=self.key))
        return key["KeyMetadata"]["CurrentKeyMaterialId"]

    def open(self, sealed):
        request = {"CiphertextBlob": sealed.data_key}
        if not REPAIRED:
            key = self.regions.primary.decrypt(**request)
        else:
            key = self.regions.with_failover(lambda kms: kms.decrypt(**request))
        if key["KeyMaterialId"] != sealed.material:
            raise ValueError("the record names another key material")
        return xor(key["Plaintext"], sealed.body)


class Tokens:
    """Uses a key of one region."""

    def __init__(self, regions, key):
        self.kms, self.key = regions.primary, key

    def issue(self, subject):
        return self.kms.encrypt(KeyId=self.key, Plaintext=subject.encode())["CiphertextBlob"]

    def subject_of(self, token):
        try:
            return self.kms.decrypt(KeyId=self.key, CiphertextBlob=token)["Plaintext"].decode()
        except ClientError as error:
            if not REPAIRED or error.response["Error"]["Code"] == "InvalidCiphertextException":
                return None
            raise
