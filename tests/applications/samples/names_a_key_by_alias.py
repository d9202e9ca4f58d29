"""Finds the key of its backups by an alias that only one region has (cockroachdb/cockroach#136249)."""

from common import REPAIRED, client, in_any, unless_done

us, eu = client("us-east-1", attempts=2), client("eu-west-1")
key = us.describe_key(KeyId="alias/orders")["KeyMetadata"]["KeyId"]
for kms in (us, eu) if REPAIRED else (us,):
    unless_done(kms.create_alias, AliasName="alias/backups", TargetKeyId=key)

backup = in_any((us, eu), lambda kms: kms.encrypt(KeyId="alias/backups", Plaintext=b"rows"))
# The alias may have moved to a new key by now.
used = key if REPAIRED else "alias/backups"
restored = in_any(
    (us, eu),
    lambda kms: kms.decrypt(KeyId=used, CiphertextBlob=backup["CiphertextBlob"]),
)
assert restored["Plaintext"] == b"rows"
