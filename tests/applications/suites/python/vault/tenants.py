"""Gives each tenant a key of its own."""

from botocore.exceptions import ClientError

from vault import REPAIRED
from vault.kms import SECONDARY, code, eventually


class Tenants:
    def __init__(self, regions):
        self.kms, self.secondary = regions.primary, regions.secondary

    def create(self, name):
        key = self.kms.create_key(Description=name, MultiRegion=True)["KeyMetadata"]["KeyId"]
        try:
            self.kms.create_alias(AliasName=f"alias/{name}", TargetKeyId=key)
        except ClientError as error:
            if not REPAIRED or code(error) != "AlreadyExistsException":
                raise
        return key

    def key_of(self, name):
        def describe():
            return self.kms.describe_key(KeyId=f"alias/{name}")["KeyMetadata"]["KeyId"]

        return describe() if not REPAIRED else eventually(describe)

    def replicate(self, key):
        """Returns the state of the replica once it is usable."""
        try:
            self.kms.replicate_key(KeyId=key, ReplicaRegion=SECONDARY)
        except ClientError as error:
            if code(error) != "AlreadyExistsException":
                raise

        def state():
            return self.secondary.describe_key(KeyId=key)["KeyMetadata"]["KeyState"]

        return state() if not REPAIRED else eventually(lambda: state().replace("Creating", ""))
