"""Requests that fail or return old data, each for a known cause.

A case prepares the cluster, yields the faults that it needs, and then makes the request. As a
program, this file runs cases on the cluster of `meridian test`, and saves what the cluster shows.
"""

import json
import os
import random
import sys
import uuid
from contextlib import ExitStack, suppress
from itertools import takewhile
from pathlib import Path
from urllib.request import urlopen

from botocore.exceptions import ClientError, ConnectionClosedError

from calls import create_key, encrypt, eventually, import_material, key_state, new_material
from cluster import AP, EU, US, Cluster
from key_set import KeySet

HOUR = {"by_ms": 3_600_000}
TO_EU, FROM_EU = {"link": {"from": US, "to": EU}}, {"link": {"from": EU, "to": US}}
THROTTLE = {"refuse": {"code": "ThrottlingException"}}
CASES = {}

# None of these can change the last request of any case.
IRRELEVANT = [
    {"region": AP, "crash": {}},
    {"region": AP, "cut": {}},
    {"region": AP, "stale": HOUR},
    {"region": US, "slow_replicas": HOUR},
    {"region": EU, "slow_rotations": HOUR},
    {"region": EU, "stale": HOUR | {"part": "POLICY"}},
    {"region": US, "stale": HOUR | {"part": "GRANTS"}},
    {"link": {"from": US, "to": AP, "both_directions": True}, "delay": {"by_ms": 1}},
    {"link": {"from": EU, "to": AP, "both_directions": True}, "cut": {}},
    TO_EU | {"repeat": {}},
    {"calls": {"region": AP}, "hang": {}},
    {"calls": {"region": EU, "operation": "Sign"}} | THROTTLE,
    {"calls": {"region": EU, "key_id": "alias/other"}} | THROTTLE,
    {"calls": {"region": EU, "account": "999999999999"}, "lose": {}},
    {"calls": {"region": EU, "service": "sts"}, "reset": {}},
    {"keys": {"region": EU, "key_id": "alias/other"}, "hold_material": {}},
    {"keys": {"region": EU, "key_id": "alias/other"}, "stretch": {"phase": "CREATING"}},
]


def case(cause, *phrases):
    def register(function):
        CASES[function.__name__] = (function, cause, phrases)
        return function

    return register


@case("injected_fault", f"ListKeys in {EU}: refuse (ThrottlingException)")
def throttled(cluster):
    yield {"calls": {"region": EU, "operation": "ListKeys"}} | THROTTLE
    cluster.kms(EU).list_keys()


@case("injected_fault", "its response was dropped")
def lost_response(cluster):
    yield {"calls": {"region": EU, "operation": "CreateKey"}, "lose": {}}
    cluster.kms(EU).create_key()


@case("injected_fault", "The connection was closed, and the request had no effect")
def disconnected(cluster):
    yield {"calls": {"region": EU, "operation": "CreateKey"}, "disconnect": {}}
    cluster.kms(EU).create_key()


@case("material_not_replicated", f"{EU} had not yet heard of this key material", "ALL_KEY_MATERIAL")
def early_import(cluster):
    keys, material = KeySet(cluster, US, EU), new_material()
    yield TO_EU | {"pause": {}}
    keys.import_new(material)
    keys.import_existing(EU, material)


@case("rejected", "has no ImportType", "NEW_KEY_MATERIAL")
def missing_import_type(cluster):
    keys = KeySet(cluster, US)
    yield None
    import_material(keys.at(US), keys.key_id, new_material())


@case("rejected", "into the primary key first")
def wrong_material(cluster):
    keys = KeySet(cluster, US, EU)
    yield None
    with cluster.fault(**TO_EU, cut={}):
        keys.import_existing(EU, new_material())


@case("import_not_replicated", f"had not yet heard of the import into {EU}", "PENDING_ROTATION")
def early_rotation(cluster):
    keys, material = KeySet(cluster, US, EU), new_material()
    keys.wait_until_known(EU, keys.import_new(material))
    yield {"keys": {"region": EU}, "hold_material": {}}
    keys.import_existing(EU, material)
    keys.rotate()


@case("import_missing", f"had not been imported into {EU}")
def forgotten_import(cluster):
    keys = KeySet(cluster, US, EU)
    keys.import_new(new_material())
    yield None
    with cluster.fault(**FROM_EU, cut={}):
        keys.rotate()


@case("key_not_replicated", f"did not exist in {EU} yet", "until the key is Enabled")
def early_decrypt(cluster):
    key_id = create_key(cluster.kms(US), MultiRegion=True)["KeyId"]
    yield TO_EU | {"cut": {}}
    cluster.kms(US).replicate_key(KeyId=key_id, ReplicaRegion=EU)
    cluster.kms(EU).decrypt(CiphertextBlob=encrypt(cluster.kms(US), key_id))


@case("replica_creating", "until the key is PendingImport")
def external_replica_creating(cluster):
    keys = KeySet(cluster, US)
    yield {"region": EU, "slow_replicas": HOUR}
    keys.at(US).replicate_key(KeyId=keys.key_id, ReplicaRegion=EU)
    eventually(lambda: key_state(keys.at(EU), keys.key_id), "Creating")
    keys.import_existing(EU, keys.first_material)


@case("material_missing", "expire-material")
def expired_material(cluster):
    keys = KeySet(cluster, EU)
    yield {"keys": {"region": EU, "key_id": keys.key_id}, "expire_material": {}}
    encrypt(keys.at(EU), keys.key_id)


@case("injected_fault", "import token had expired")
def expired_token(cluster):
    keys = KeySet(cluster, EU)
    yield {"region": EU, "expire_tokens": {}}
    keys.import_new(new_material())


@case("stale_read", "stale read", "an alias")
def stale_alias(cluster):
    kms, alias = cluster.kms(EU), f"alias/{uuid.uuid4()}"
    yield {"region": EU, "stale": HOUR | {"part": "ALIAS"}}
    kms.create_alias(AliasName=alias, TargetKeyId=create_key(kms)["KeyId"])
    kms.describe_key(KeyId=alias)


@case("alias_not_found", "no such alias")
def missing_alias(cluster):
    kms = cluster.kms(EU)
    yield None
    with cluster.fault(region=EU, stale=HOUR):
        create_key(kms)
        kms.describe_key(KeyId="alias/missing")


@case("stale_read", "the key's tags")
def old_tags(cluster):
    kms = cluster.kms(EU)
    key_id = create_key(kms)["KeyId"]
    yield {"region": EU, "stale": HOUR | {"part": "TAG"}}
    kms.tag_resource(KeyId=key_id, Tags=[{"TagKey": "a", "TagValue": "b"}])
    assert kms.list_resource_tags(KeyId=key_id)["Tags"] == []


@case("change_not_replicated", "a change to the key material")
def old_material_list(cluster):
    keys = KeySet(cluster, US, EU)
    yield TO_EU | {"cut": {}}
    keys.import_new(new_material())
    keys.at(EU).list_key_rotations(KeyId=keys.key_id, IncludeKeyMaterial="ALL_KEY_MATERIAL")


@case("import_not_replicated", f"had not yet heard of the import into {EU}")
def old_material_state(cluster):
    keys, material = KeySet(cluster, US, EU), new_material()
    keys.wait_until_known(EU, keys.import_new(material))
    yield FROM_EU | {"cut": {}}
    keys.import_existing(EU, material)
    keys.at(US).list_key_rotations(KeyId=keys.key_id, IncludeKeyMaterial="ALL_KEY_MATERIAL")


@case("primary_changing", "new primary region")
def early_use_of_new_primary(cluster):
    keys = KeySet(cluster, US, EU)
    yield {"keys": {"region": EU}, "stretch": {"phase": "UPDATING"}}
    keys.at(US).update_primary_region(KeyId=keys.key_id, PrimaryRegion=EU)
    keys.rotate(EU)


@case("rotation_pending", "until the new material is CURRENT")
def move_during_rotation(cluster):
    keys = KeySet(cluster, US, EU)
    keys.import_everywhere(new_material())
    yield {"keys": {"region": US}, "stretch": {"phase": "PREPARE"}}
    keys.rotate()
    keys.at(US).update_primary_region(KeyId=keys.key_id, PrimaryRegion=EU)


@case("other_region_unreachable", f"Region {EU} could not be reached")
def unreachable_new_primary(cluster):
    keys = KeySet(cluster, US, EU)
    yield {"region": EU, "crash": {}}
    keys.at(US).update_primary_region(KeyId=keys.key_id, PrimaryRegion=EU)


@case("region_unavailable", f"{EU} was unavailable", f"{EU}: crash")
def outage(cluster):
    yield {"region": EU, "crash": {}}
    with cluster.fault(**TO_EU, delay={"by_ms": 1}), cluster.fault(node=f"{EU}/1", cut={}):
        cluster.kms(EU).list_keys()


def run(cluster, name, seed=None):
    """Checks the explanation of a case's last request, and returns that request's log record.

    With a random seed, irrelevant faults begin before and after the case's own.
    """
    function, cause, phrases = CASES[name]
    eventually(lambda: cluster.get("/health")[0], 200)
    steps = function(cluster)
    fault = next(steps)
    faults = [fault | {"id": name}] if fault else []
    if seed is not None:
        others = random.Random(f"{name} {seed}").sample(IRRELEVANT, 8)
        faults = others[:4] + faults + others[4:]
    with ExitStack() as active, suppress(ClientError, ConnectionClosedError):
        for it in faults:
            active.enter_context(cluster.fault(**it))
        next(steps, None)
    record = json.loads(cluster.get("/requests")[1])["requests"][-1]
    found = record.get("explanation", {})
    summary = (found.get("cause"), found.get("certainty"), found.get("faults", []))
    assert summary == (cause, "certain", [name] if fault else []), (seed, record)
    for phrase in phrases:
        assert phrase in f"{found['text']} {found.get('advice')}", (seed, record)
    return record


def main(file, seed, *names):
    cluster = Cluster(Path(file).parent, (US, EU, AP), 1)
    cluster.port = int(os.environ["MERIDIAN_ENDPOINT"].rpartition(":")[2])
    records = [run(cluster, name, seed) for name in names]
    with urlopen(f"{cluster.endpoint}/events", timeout=30) as stream:
        events = b"".join(takewhile(lambda line: b'"type":"now"' not in line, stream))
    shown = {"logs": cluster.command("logs"), "events": events.decode()}
    Path(file).write_text(json.dumps({"records": records} | shown))
    sys.exit(7)


if __name__ == "__main__":
    main(*sys.argv[1:])
