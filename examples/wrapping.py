"""Encrypts key material for ImportKeyMaterial."""

from cryptography.hazmat.primitives.asymmetric.padding import MGF1, OAEP
from cryptography.hazmat.primitives.asymmetric.rsa import RSAPublicKey
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import load_der_public_key

WRAPPING_ALGORITHM = "RSAES_OAEP_SHA_256"
WRAPPING_KEY_SPEC = "RSA_2048"


def wrap(material: bytes, public_key_der: bytes) -> bytes:
    """Takes the public key from GetParametersForImport."""
    public_key = load_der_public_key(public_key_der)
    if not isinstance(public_key, RSAPublicKey):
        raise TypeError("the wrapping key is not an RSA key")
    return public_key.encrypt(material, OAEP(MGF1(SHA256()), SHA256(), label=None))
