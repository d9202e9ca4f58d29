"""Deletes imported key material in a replica region after a rotation, though old ciphertexts need
it. No test notices before the other region is lost."""

from botocore.exceptions import ClientError

from common import REPAIRED, client, code, eventually, in_any

us, eu = client("us-east-1"), client("eu-west-1")


def current():
    return us.describe_key(KeyId="alias/vault")["KeyMetadata"]["CurrentKeyMaterialId"]


key, old = us.describe_key(KeyId="alias/vault")["KeyMetadata"]["KeyId"], current()
sealed = in_any((us, eu), lambda kms: kms.encrypt(KeyId=key, Plaintext=b"of last year"))
opened = in_any((eu, us), lambda kms: kms.decrypt(CiphertextBlob=sealed["CiphertextBlob"]))
assert opened["Plaintext"] == b"of last year"
try:
    us.rotate_key_on_demand(KeyId=key)
except ClientError as error:
    # The first attempt may have succeeded without an answer; then the key rotates.
    if code(error) != "ConflictException":
        raise
eventually(lambda: current() != old)
if not REPAIRED:
    eu.delete_imported_key_material(KeyId=key, KeyMaterialId=old)
