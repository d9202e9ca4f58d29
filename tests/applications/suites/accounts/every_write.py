"""Sends every write on a key, each followed by the reads that can depend on it."""

import json
import os

from app import EU, GRANTEE, import_into, us

IMPORTED, GENERATED = os.environ["MERIDIAN_KEY_IMPORTED"], os.environ["MERIDIAN_KEY_GENERATED"]
ALLOW = {"Effect": "Allow", "Principal": {"AWS": GRANTEE}, "Action": "kms:*", "Resource": "*"}

key = us.create_key(MultiRegion=True)["KeyMetadata"]["Arn"]


def read_everything(model, **_):
    if model.name.startswith(("Describe", "Get", "List")):
        return
    us.list_keys()
    us.list_aliases()
    us.list_retirable_grants(RetiringPrincipal=GRANTEE)
    us.describe_custom_key_stores()
    us.get_key_rotation_status(KeyId=key)
    for it in (key, GENERATED, IMPORTED):
        us.describe_key(KeyId=it)
        us.get_key_policy(KeyId=it)
        us.list_resource_tags(KeyId=it)
        us.list_grants(KeyId=it)
        us.list_key_policies(KeyId=it)
        us.list_key_rotations(KeyId=it)


us.meta.events.register_last("after-call", read_everything)
us.update_key_description(KeyId=key, Description="changed")
us.disable_key(KeyId=key)
us.schedule_key_deletion(KeyId=key)
us.cancel_key_deletion(KeyId=key)
us.enable_key(KeyId=key)
us.create_alias(AliasName="alias/a", TargetKeyId=key)
us.update_alias(AliasName="alias/a", TargetKeyId=GENERATED)
us.delete_alias(AliasName="alias/a")
us.tag_resource(KeyId=key, Tags=[{"TagKey": "a", "TagValue": "b"}])
us.untag_resource(KeyId=key, TagKeys=["a"])
us.put_key_policy(KeyId=key, Policy=json.dumps({"Statement": [ALLOW]}))
for end in (us.retire_grant, us.revoke_grant):
    grant = us.create_grant(
        KeyId=key, GranteePrincipal=GRANTEE, RetiringPrincipal=GRANTEE, Operations=["Decrypt"]
    )
    end(KeyId=key, GrantId=grant["GrantId"])
us.enable_key_rotation(KeyId=key)
us.disable_key_rotation(KeyId=key)
us.replicate_key(KeyId=key, ReplicaRegion=EU)
us.rotate_key_on_demand(KeyId=key)
us.update_primary_region(KeyId=GENERATED, PrimaryRegion=EU)
us.delete_imported_key_material(KeyId=IMPORTED)
import_into(us, IMPORTED, bytes([1] * 32))
