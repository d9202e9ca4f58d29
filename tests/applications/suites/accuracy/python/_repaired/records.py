"""Encryption of small records, bound to a tenant."""

import kms_helpers as kms


def encrypt(key_id: str, tenant: str, plaintext: bytes, region: str = kms.PRIMARY) -> bytes:
    """Encrypt in the given Region."""
    params = {"KeyId": key_id, "Plaintext": plaintext, "EncryptionContext": {"tenant": tenant}}
    return bytes(kms.call(region, "encrypt", kms.NOT_READY, **params)["CiphertextBlob"])


def decrypt(key_id: str, tenant: str, blob: bytes, preferred: str = kms.PRIMARY) -> bytes:
    """Decrypt in the preferred Region, falling back to the others."""

    def attempt() -> bytes:
        errors: list[Exception] = []
        for region in sorted(kms.REGIONS, key=lambda name: name != preferred):
            try:
                response = kms.client(region).decrypt(
                    KeyId=key_id, CiphertextBlob=blob, EncryptionContext={"tenant": tenant}
                )
                return bytes(response["Plaintext"])
            except kms.AWS_ERRORS as error:
                errors.append(error)
        retryable = (e for e in errors if kms.is_transient(e) or kms.error_code(e) in kms.NOT_READY)
        raise next(retryable, errors[0])

    return bytes(kms.retry(attempt, kms.NOT_READY))
