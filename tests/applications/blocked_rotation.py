"""A program that blocks a rotation, waits for it, and gives up: blocked_rotation.py CASE CLIENT."""

import os
import sys
import time
from pathlib import Path

from calls import create_key, eventually, new_material, rotation_runs
from cluster import AP, EU, US, Cluster
from grpc_client import GrpcClient
from key_set import KeySet

WAIT_S = 1.5
# By the blocker's reason: the setup, and the words that name the blocker.
CASES = {}


def named_by(words):
    def register(setup):
        CASES[setup.__name__.upper()] = (setup, words)

    return register


def chaos(key, fault):
    key.cluster.command("chaos", *fault.split())


def start_slow_rotation(key):
    material_id = key.import_everywhere(new_material())
    chaos(key, f"slow-rotations {US} 10m")
    key.rotate()
    return material_id


def rotate_during_cut(key):
    key.import_everywhere(new_material())
    chaos(key, f"cut {US} {EU}")
    key.rotate()


@named_by("cannot be rotated on demand")
def not_supported(key):
    key.key_id = create_key(key.at(US), KeySpec="HMAC_256", KeyUsage="GENERATE_VERIFY_MAC")["KeyId"]


@named_by("has used all of its")
def limit_reached(key):
    kms = key.at(US)
    key.key_id = create_key(kms)["KeyId"]
    for _ in range(25):
        key.rotate()
        key.cluster.skip_time(3)
        eventually(lambda: rotation_runs(kms, key.key_id), False)


@named_by("An automatic rotation is due")
def automatic_rotation_soon(key):
    key.key_id = create_key(key.at(US))["KeyId"]
    key.at(US).enable_key_rotation(KeyId=key.key_id, RotationPeriodInDays=90)
    key.cluster.advance_clock(f"{90 * 24 * 60 - 10}m")


@named_by(f"Only the primary key in {US} can start")
def not_primary(key):
    return EU


@named_by(f"{EU} is about to become the primary")
def primary_moving(key):
    chaos(key, f"stretch {EU} updating")
    key.at(US).update_primary_region(KeyId=key.key_id, PrimaryRegion=EU)


@named_by(f"cancel its deletion in {US}")
def primary_pending_deletion(key):
    key.at(US).schedule_key_deletion(KeyId=key.key_id)


@named_by(f"enable it in {US}")
def primary_disabled(key):
    key.at(US).disable_key(KeyId=key.key_id)


@named_by(f"into {US} again")
def primary_lacks_material(key):
    key.delete_material(US, key.first_id)


@named_by("new key material to be imported into the primary")
def no_new_material(key):
    pass


@named_by(f"waits for {EU} to import the new key material")
def imports(key):
    key.import_new(new_material())


@named_by("until you cancel the key's deletion there")
def replica_pending_deletion(key):
    key.at(EU).schedule_key_deletion(KeyId=key.key_id)
    key.import_new(new_material())


@named_by(f"The replica in {AP} was added during a rotation")
def added_during_rotation(key):
    rotate_during_cut(key)
    key.at(US).replicate_key(KeyId=key.key_id, ReplicaRegion=AP)


@named_by("The key material of the running rotation was deleted")
def material_deleted(key):
    key.delete_material(US, start_slow_rotation(key))


@named_by(f"waits for {EU} to acknowledge the rotation")
def confirmations(key):
    rotate_during_cut(key)


@named_by("A rotation is in progress")
def in_progress(key):
    start_slow_rotation(key)


@named_by("acknowledgement")
def replication(key):
    material = new_material()
    key.wait_until_known(EU, key.import_new(material))
    chaos(key, f"cut {US} {EU}")
    key.import_existing(EU, material)


@named_by(f"{EU} is down")
def unreachable(key):
    key.import_everywhere(new_material())
    chaos(key, f"crash {EU}")


@named_by(f"A rotation would wait for {EU}")
def fault(key):
    key.import_everywhere(new_material())
    chaos(key, f"stretch {EU} prepare")


def poll(cluster, region, key_id):
    for _ in range(10):
        cluster.kms(region).describe_key(KeyId=key_id)
        time.sleep(WAIT_S / 10)
    sys.exit("timed out")


def stream(cluster, region, key_id):
    list(GrpcClient(cluster.address).watch(region, key_id, timeout=WAIT_S))


def main(case, client):
    cluster = Cluster(Path.cwd(), (US, EU, AP), 1)
    cluster.port = int(os.environ["MERIDIAN_GRPC_TARGET"].rpartition(":")[2])
    key = KeySet(cluster, US, EU)
    key.at(US).create_alias(AliasName="alias/orders", TargetKeyId=key.key_id)
    region = CASES[case][0](key) or US
    {"poll": poll, "stream": stream}[client](cluster, region, key.key_id)


if __name__ == "__main__":
    main(*sys.argv[1:])
