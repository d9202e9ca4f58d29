"""A seed file is the initial state: a restart keeps what was done to its keys."""

import json
import re
import shutil
import tarfile
from pathlib import Path

import pytest

from archives import extract
from calls import create_key, describe, eventually
from cluster import ACCOUNT, AP, EU, US, Cluster, started
from node_processes import NodeProcesses, create_secrets
from used_seed import (
    IDS,
    NAMES,
    REGIONS,
    TRACELESS,
    delete_for_good,
    entry,
    observe,
    policy,
    use_keys,
    write_seed,
)


def up(directory, *flags, regions=REGIONS):
    data, seed = directory / "data", directory / "seed.yaml"
    return started(Cluster(directory, regions, 1, data=data, seed=seed, flags=flags))


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    directory = tmp_path_factory.mktemp("used")
    write_seed(directory)
    with up(directory) as cluster:
        use_keys(cluster)
        cluster.command("snapshot", "save", "saved")
        expected = observe(cluster)
        cluster.kill()
    return directory, expected


@pytest.fixture
def used(original, tmp_path):
    """Fills `tmp_path` with a killed cluster, and returns what its clients saw."""
    directory, expected = original
    shutil.copytree(directory, tmp_path, dirs_exist_ok=True)
    return expected


def test_a_restart_keeps_every_change_even_if_the_file_is_saved_differently(used, tmp_path):
    with up(tmp_path) as cluster:
        assert observe(cluster) == used
    same = {"policy": json.dumps(policy("seeded"), indent=1), "spec": "SYMMETRIC_DEFAULT"}
    keys = [entry(name) | same for name in reversed(NAMES)]
    text = json.dumps({"version": 1, "keys": keys}, indent=2, sort_keys=True)
    (tmp_path / "seed.yaml").write_text(f"# Our keys\n{text}\n", newline="\r\n")
    with up(tmp_path) as cluster:
        assert observe(cluster) == used


def test_a_snapshot_keeps_every_change(used, tmp_path):
    (tmp_path / "data").rename(tmp_path / "old")
    with up(tmp_path, "--from=saved", "--secrets-dir=old/secrets", "--allow-reset") as cluster:
        cluster.command("reset")
        assert observe(cluster) == used


def test_the_stored_digest_of_an_entry_never_changes(used, tmp_path):
    record = f'd{ACCOUNT}/{IDS["moved"]}.{{8}}\x04"(\\w+)"'.encode()
    digests = re.findall(record, (tmp_path / "saved").read_bytes(), re.DOTALL)
    assert digests == [b"0e418b8bea769ac6cd7afabfc74aa464"] * 2


def test_only_new_and_edited_entries_are_applied(used, tmp_path):
    keys = {name: entry(name) for name in NAMES}
    keys["rotated"]["aliases"].append("alias/second")
    keys["new"] = entry("rotated") | {"id": f"mrk-{99:032x}", "aliases": ["alias/new"]}
    write_seed(tmp_path, list(keys.values()))
    with up(tmp_path) as cluster:
        assert describe(cluster.kms(EU), "alias/second")["KeyId"] == IDS["rotated"]
        assert describe(cluster.kms(EU), "alias/new")["KeyId"] == keys["new"]["id"]
        assert cluster.kms(US).list_grants(KeyId=IDS["grant-revoked"])["Grants"] == []


@pytest.mark.parametrize(
    ("edit", "error"),
    [
        ({"tags": {"team": "other"}}, "in its tags"),
        ({"policy": policy("other")}, "in its policy"),
        ({"replicas": []}, "in its replicas"),
        ({"materials": [{"bytes": "A" * 43}]}, "in its key material"),
        ({"aliases": ["alias/moved"]}, "AlreadyExistsException"),
    ],
)
def test_an_edit_that_contradicts_a_key_is_refused_until_it_is_undone(used, tmp_path, edit, error):
    write_seed(tmp_path, [entry("rotated") | edit])
    with pytest.raises(RuntimeError, match=error), up(tmp_path):
        pass
    write_seed(tmp_path)
    with up(tmp_path):
        pass


def test_a_first_seed_file_does_not_pass_over_a_taken_alias(tmp_path):
    with started(Cluster(tmp_path, (US,), 1, data=tmp_path / "data")) as cluster:
        kms = cluster.kms(US)
        kms.create_alias(AliasName="alias/moved", TargetKeyId=create_key(kms)["KeyId"])
    write_seed(tmp_path, [entry("moved")])
    for _ in range(2):
        with pytest.raises(RuntimeError, match="AlreadyExistsException"), up(tmp_path):
            pass


def test_data_without_records_keeps_every_change_that_left_a_trace(tmp_path):
    with tarfile.open(Path(__file__).with_name("used_seed_490d2475.tar.xz")) as archive:
        extract(archive, tmp_path)
    expected = json.loads((tmp_path / "expected.json").read_text())
    with up(tmp_path) as cluster:
        seen = observe(cluster)
        assert {it for it in NAMES if seen[it] != expected[it]} == set(TRACELESS)
        cluster.kms(US).delete_alias(AliasName="alias/alias-deleted")
    with up(tmp_path) as cluster:
        assert cluster.kms(US).list_aliases(KeyId=IDS["alias-deleted"])["Aliases"] == []


def test_seeding_that_stopped_within_a_key_completes(tmp_path):
    write_seed(tmp_path, [entry("material-rotated")])
    with pytest.raises(RuntimeError, match="replicating"), up(tmp_path, "--only", regions=(US,)):
        pass
    with started(Cluster(tmp_path, (US,), 1, data=tmp_path / "data")) as cluster:
        cluster.kms(US).update_key_description(KeyId=IDS["material-rotated"], Description="used")
    with up(tmp_path) as cluster:
        key = observe(cluster)["material-rotated"]
    assert (key[US]["description"], key[US]["grants"]) == ("used", ["reader"])
    assert (key[EU]["state"], key[EU]["aliases"]) == ("Enabled", ["alias/material-rotated"])


@pytest.mark.slow
def test_a_region_that_lost_its_data_does_not_wait_for_a_deleted_replica(tmp_path):
    write_seed(tmp_path, [entry("replica-deleted")])
    with up(tmp_path) as cluster:
        delete_for_good(cluster, EU, IDS["replica-deleted"])
        assert json.loads(cluster.get("/convergence")[1])["converged"]
    shutil.rmtree(tmp_path / "data" / EU)
    with up(tmp_path) as cluster:
        assert list(observe(cluster)["replica-deleted"]) == [US]


@pytest.mark.slow
def test_node_processes_keep_every_change_under_any_leader(tmp_path):
    secrets = create_secrets(tmp_path / "secrets", *REGIONS)
    settings = f'seed_file = "{write_seed(tmp_path)}"'
    with started(NodeProcesses(tmp_path, {AP: 1, US: 3, EU: 1}, secrets, settings)) as cluster:
        use_keys(cluster)
        expected = observe(cluster)
        for node in cluster.nodes:
            cluster.kill_node(*node)
        cluster.start()
        assert observe(cluster) == expected

        def applied():
            return {it.get("applied_index") for it in cluster.region_status(US)["nodes"]}

        # In the end, the leader is a node whose disk was replaced.
        for node in (1, 2, 3):
            cluster.kill_node(US, node)
            shutil.rmtree(cluster.data_dir(US, node))
            cluster.wait_until_healthy()
            cluster.start_node(US, node)
            eventually(applied, lambda it: len(it) == 1 and all(it))
            cluster.wait_until_healthy()
            assert observe(cluster) == expected
