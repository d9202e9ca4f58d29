"""A seed file with one key for each thing that a client can do to it.

`MERIDIAN_BIN=RELEASE python used_seed.py FILE.tar.xz` freezes the data directory of such a cluster.
"""

import base64
import json
import sys
import tarfile
import tempfile
from pathlib import Path

from calls import eventually, import_material, key_state, replicate
from cluster import ACCOUNT, AP, EU, US, Cluster, started

REGIONS = (US, EU, AP)
ROOT = f"arn:aws:iam::{ACCOUNT}:root"
# Without a record of seeding, these look like parts that were never created.
TRACELESS = ("single-deleted", "alias-deleted", "grant-revoked", "replica-material-deleted")
NAMES = (
    *("moved", "replicated", "rotated", "edited", "alias-moved", "disabled", "deleting"),
    *("deleted", "replica-deleted", "material-deleted", "material-rotated", *TRACELESS),
)
IDS = {name: f"mrk-{number:032x}" for number, name in enumerate(NAMES)}
IDS["single-deleted"] = "1234abcd-12ab-34cd-56ef-1234567890ab"


def policy(sid):
    statement = {"Sid": sid, "Effect": "Allow", "Principal": {"AWS": ROOT}}
    return {"Statement": [statement | {"Action": "kms:*", "Resource": "*"}]}


def entry(name):
    return {
        "id": IDS[name],
        "account": ACCOUNT,
        "region": US,
        "replicas": [EU] if IDS[name].startswith("mrk-") else [],
        "origin": "EXTERNAL" if "material" in name else "AWS_KMS",
        "materials": [{"bytes": base64.b64encode(bytes(range(32))).decode()}],
        "tags": {"team": "shop", "stage": "test"},
        "policy": policy("seeded"),
        "aliases": [f"alias/{name}"],
        "grants": [{"name": "reader", "grantee": ROOT, "operations": ["Decrypt"]}],
    }


def write_seed(directory, keys=None):
    file = directory / "seed.yaml"
    file.write_text(json.dumps({"version": 1, "keys": keys or [entry(it) for it in NAMES]}))
    return file


def delete_for_good(cluster, region, *keys):
    kms = cluster.kms(region)
    for key in keys:
        kms.schedule_key_deletion(KeyId=key, PendingWindowInDays=7)
        eventually(lambda key=key: key_state(kms, key), "PendingDeletion")
    cluster.advance_clock("8d")
    assert not {it["KeyId"] for it in kms.list_keys()["Keys"]} & set(keys)


def use_keys(cluster):
    us, eu, ap = map(cluster.kms, REGIONS)
    us.update_primary_region(KeyId=IDS["moved"], PrimaryRegion=EU)
    replicate(us, IDS["replicated"], ap)
    for kms in (us, eu):
        kms.update_key_description(KeyId=IDS["edited"], Description="edited")
        kms.tag_resource(KeyId=IDS["edited"], Tags=[{"TagKey": "team", "TagValue": "bank"}])
        kms.put_key_policy(KeyId=IDS["edited"], Policy=json.dumps(policy("edited")))
        kms.update_alias(AliasName="alias/alias-moved", TargetKeyId=IDS["edited"])
        kms.delete_alias(AliasName="alias/alias-deleted")
    for name in ("grant-revoked", "disabled"):
        [grant] = us.list_grants(KeyId=IDS[name])["Grants"]
        us.revoke_grant(KeyId=IDS[name], GrantId=grant["GrantId"])
    us.disable_key(KeyId=IDS["disabled"])
    us.delete_alias(AliasName="alias/deleting")
    us.schedule_key_deletion(KeyId=IDS["deleting"])
    us.delete_imported_key_material(KeyId=IDS["material-deleted"])
    eu.delete_imported_key_material(KeyId=IDS["replica-material-deleted"])
    us.rotate_key_on_demand(KeyId=IDS["rotated"])
    import_material(us, IDS["material-rotated"], bytes(32), ImportType="NEW_KEY_MATERIAL")
    eventually(lambda: len(materials(eu, IDS["material-rotated"])), 2)
    import_material(eu, IDS["material-rotated"], bytes(32))
    eventually(lambda: str(materials(us, IDS["material-rotated"])), lambda it: "MULTI" not in it)
    us.rotate_key_on_demand(KeyId=IDS["material-rotated"])
    delete_for_good(cluster, EU, IDS["deleted"], IDS["replica-deleted"])
    delete_for_good(cluster, US, IDS["deleted"], IDS["single-deleted"])
    eventually(lambda: str(materials(eu, IDS["material-rotated"])), lambda it: "NON_CURRENT" in it)


def materials(kms, key):
    listed = kms.list_key_rotations(KeyId=key, IncludeKeyMaterial="ALL_KEY_MATERIAL")["Rotations"]
    return [[it["KeyMaterialId"], it["KeyMaterialState"], it.get("ImportState")] for it in listed]


def observe(cluster):
    """What clients see, by the key's name and region."""
    names = {key: name for name, key in IDS.items()}
    seen = {name: {} for name in NAMES}
    for region in cluster.regions:
        kms = cluster.kms(region)
        for key in (it["KeyId"] for it in kms.list_keys()["Keys"]):
            metadata = kms.describe_key(KeyId=key)["KeyMetadata"]
            seen[names[key]][region] = {
                "state": metadata["KeyState"],
                "description": metadata["Description"],
                "regions": metadata.get("MultiRegionConfiguration"),
                "tags": kms.list_resource_tags(KeyId=key)["Tags"],
                "policy": json.loads(kms.get_key_policy(KeyId=key)["Policy"]),
                "aliases": [it["AliasName"] for it in kms.list_aliases(KeyId=key)["Aliases"]],
                "grants": [it["Name"] for it in kms.list_grants(KeyId=key)["Grants"]],
                "materials": materials(kms, key),
            }
    return seen


def freeze(archive):
    with tempfile.TemporaryDirectory() as name, tarfile.open(archive, "w:xz") as tar:
        directory = Path(name)
        seed = write_seed(directory)
        with started(Cluster(directory, REGIONS, 1, data=directory / "data", seed=seed)) as cluster:
            use_keys(cluster)
            (directory / "expected.json").write_text(json.dumps(observe(cluster)))
            cluster.kill()
        for part in ("data", "seed.yaml", "expected.json"):
            tar.add(directory / part, part)


if __name__ == "__main__":
    freeze(sys.argv[1])
