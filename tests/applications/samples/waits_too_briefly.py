"""Gives up on a new replica after some time; replicas of AWS take longer now and then. (Two seconds
stand for the two minutes of a common waiter.)"""

from common import PATIENCE_S, REPAIRED, client, eventually, in_any, unless_done

us, eu = client("us-east-1"), client("eu-west-1")
key = us.describe_key(KeyId="alias/tenants")["KeyMetadata"]["KeyId"]
unless_done(us.replicate_key, KeyId=key, ReplicaRegion="eu-west-1")
eventually(
    lambda: eu.describe_key(KeyId=key)["KeyMetadata"]["KeyState"] == "Enabled",
    PATIENCE_S if REPAIRED else 2.0,
)
sealed = in_any((us, eu), lambda kms: kms.encrypt(KeyId=key, Plaintext=b"tenant"))
opened = in_any((eu, us), lambda kms: kms.decrypt(CiphertextBlob=sealed["CiphertextBlob"]))
assert opened["Plaintext"] == b"tenant"
