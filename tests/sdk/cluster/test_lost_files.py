"""A node whose files were deleted, emptied or replaced serves all its keys, or none."""

import json
import re
import shlex
import shutil
from contextlib import contextmanager
from pathlib import Path

import pytest

from calls import WAIT_S, create_key, encrypt, eventually
from cluster import EU, US, Cluster, started
from node_processes import NodeProcesses, create_secrets, meridian

slow = pytest.mark.slow
FILES = ["owner", "members", "iam-region", "applied", "raft", "raft/log", "raft/log/synced"]
FILES += ["raft/log/0000000001.log", "raft/snapshot", "states", "states/conf", "states/db"]


def delete(path, _):
    shutil.rmtree(path) if path.is_dir() else path.unlink()


def empty(path, _):
    for file in path.rglob("*") if path.is_dir() else [path]:
        if file.is_file():
            file.write_bytes(b"")


def replace(path, older):
    delete(path, older)
    (shutil.copytree if older.is_dir() else shutil.copy)(older, path)


def region(directory, size, settings=""):
    secrets = create_secrets(directory / "secrets", US)
    return NodeProcesses(directory, {US: size}, secrets, settings)


def keys_at(cluster, node):
    kms = cluster.kms(US, address=cluster.node_address(*node))
    return {it["KeyId"] for it in kms.list_keys()["Keys"]}


def add_keys(cluster, keys, count):
    keys |= {create_key(cluster.kms(US))["KeyId"] for _ in range(count)}
    assert_everywhere(cluster, keys)


def assert_everywhere(cluster, keys):
    for node in cluster.nodes:
        eventually(lambda node=node: keys_at(cluster, node), keys)


def stop(cluster):
    for node in list(cluster.processes):
        cluster.processes.pop(node).stop()


@contextmanager
def stopped_region(directory, size):
    """Yields it with its keys. Each data directory has an older copy beside it, ending in .old."""
    settings, keys = "compaction_entries = 8\ncompaction_keep_entries = 1", set()
    with started(region(directory, size, settings)) as cluster:
        directories = [cluster.data_dir(*it) for it in cluster.nodes]
        while not all((it / "raft/snapshot").exists() for it in directories):
            add_keys(cluster, keys, 4)
        stop(cluster)
        for it in directories:
            shutil.copytree(it, it.with_suffix(".old"))
        cluster.start()
        add_keys(cluster, keys, 3)
        stop(cluster)
        yield cluster, keys


def damage(cluster, nodes, slip, name):
    for directory in (cluster.data_dir(*it) for it in nodes):
        slip(directory / name, directory.with_suffix(".old") / name)


def follow_remedy(cluster, source):
    """Runs the commands that a node has printed. Returns what the first says of its source."""
    save, restore = re.findall(r"`meridian (snapshot .*?)`", cluster.log())[:2]
    directory = cluster.data_dir(*source)
    values = {"FILE": directory.with_suffix(".snapshot"), "DIR": directory}

    def run(line, *options):
        finished = meridian(*[values.get(it, it) for it in shlex.split(line)], *options)
        assert finished.returncode == 0, finished.stderr
        return finished.stdout

    def contents():
        return {it: it.read_bytes() for it in directory.rglob("*") if it.is_file()}

    stop(cluster)
    before = contents()
    [saved] = json.loads(run(save, "--output=json"))["sources"]
    assert contents() == before
    for node in cluster.nodes:
        cluster.data_dir(*node).rename(cluster.data_dir(*node).with_suffix(".away"))
        run(restore, *cluster.flags_of_node(*node))
    cluster.start()
    return saved


@pytest.mark.parametrize("size", [1, pytest.param(3, marks=slow)])
@pytest.mark.parametrize("slip", [delete, empty, replace])
def test_a_region_without_its_logs_refuses_and_is_restored_from_its_states(tmp_path, size, slip):
    with stopped_region(tmp_path, size) as (cluster, keys):
        damage(cluster, cluster.nodes, slip, "raft/log")
        # A refusal must not destroy its own evidence.
        for _ in range(2):
            for node in cluster.nodes:
                cluster.start_node(*node)
            assert [it.wait(WAIT_S) for it in cluster.processes.values()] == [1] * size
        assert "but the state database has entry" in cluster.log()
        saved = follow_remedy(cluster, cluster.nodes[0])
        assert saved["incomplete"] and saved["age_seconds"] < 3600
        assert_everywhere(cluster, keys)


@slow
@pytest.mark.parametrize(("damaged", "size"), [(1, 1), (1, 3), (3, 3)])
@pytest.mark.parametrize("name", FILES)
@pytest.mark.parametrize("slip", [delete, empty, replace])
def test_a_region_has_all_keys_or_refuses_with_a_remedy(tmp_path, slip, name, damaged, size):
    harmless = [(replace, "raft/log/synced"), (delete, "raft/snapshot"), (replace, "raft/snapshot")]
    is_lost = damaged == size and name.startswith("raft") and (slip, name) not in harmless
    with stopped_region(tmp_path, size) as (cluster, keys):
        nodes = cluster.nodes[:damaged]
        damage(cluster, nodes, slip, name)
        if is_lost or (slip, name) == (empty, "owner"):
            for node in nodes:
                cluster.start_node(*node)
            assert [it.wait(WAIT_S) for it in cluster.processes.values()] == [1] * damaged
        if is_lost:
            follow_remedy(cluster, nodes[0])
        else:
            for file in re.findall(r"delete this file, .*?: (\S+) is corrupt", cluster.log()):
                Path(file).unlink()
            cluster.start()
        assert_everywhere(cluster, keys)


def test_the_list_of_files_is_complete(tmp_path):
    with stopped_region(tmp_path, 1) as (cluster, _):
        directory = cluster.data_dir(US, 1)
        found = {str(it.relative_to(directory)) for it in directory.rglob("*")}
        # sled's other files come and go. The slips of `states` include them.
        assert {it for it in found ^ set(FILES) if not it.startswith("states/")} == set()


@slow
def test_a_node_that_has_refused_recovers_once_the_others_run(tmp_path):
    with stopped_region(tmp_path, 3) as (cluster, keys):
        damage(cluster, cluster.nodes[:1], delete, "raft/log")
        cluster.start_node(US, 1)
        assert cluster.processes[US, 1].wait(WAIT_S) == 1
        assert "once 2 of the region's other nodes run" in cluster.log()
        cluster.start()
        assert_everywhere(cluster, keys)


@pytest.mark.parametrize(
    ("size", "slip", "pattern", "refuses"),
    [
        (1, delete, f"{US}/*/raft/log", True),
        (1, replace, f"{US}/*/raft", True),
        (1, delete, f"{US}/node-1", True),
        (3, delete, f"{US}/node-1/raft/log", False),
        (3, replace, f"{US}/node-2/raft", False),
        pytest.param(3, delete, f"{US}/node-1", False, marks=slow),
        pytest.param(3, empty, "*/*/raft", True, marks=slow),
        pytest.param(3, delete, f"{US}/node-[12]/raft", True, marks=slow),
    ],
)
def test_up_has_all_keys_or_refuses_with_a_remedy(tmp_path, size, slip, pattern, refuses):
    data, older, ciphertexts = tmp_path / "data", tmp_path / "older", []
    cluster = Cluster(tmp_path, (US, EU), size, data=data)
    for _ in range(2):
        with started(cluster):
            for name in US, EU:
                key = create_key(cluster.kms(name))["KeyId"]
                ciphertexts.append((name, encrypt(cluster.kms(name), key, b"data")))
        if not older.exists():
            shutil.copytree(data, older)
    for path in list(data.glob(pattern)):
        slip(path, older / path.relative_to(data))
    if refuses:
        refusal = meridian("up", "--listen=0", *cluster.flags_of_up())
        assert refusal.returncode == 1
        values = {"FILE": tmp_path / "file", "DIR": data, "NEW_DIR": tmp_path / "new"}
        values["DIR/secrets"] = data / "secrets"
        save, (_, *flags, _, new) = (
            [values.get(word, word) for word in line.split()]
            for line in re.findall(r"`meridian (.*?)`", refusal.stderr)
        )
        assert f"the last change in {US} was" in meridian(*save).stdout
        cluster = Cluster(tmp_path, (US, EU), size, data=new, flags=tuple(flags))
    with started(cluster):
        for name, ciphertext in ciphertexts:
            assert cluster.kms(name).decrypt(CiphertextBlob=ciphertext)["Plaintext"] == b"data"


@pytest.mark.parametrize("size", [1, 3])
def test_up_starts_a_region_empty_if_its_whole_directory_is_deleted(tmp_path, size):
    cluster = Cluster(tmp_path, (US, EU), size, data=tmp_path / "data")
    with started(cluster):
        keys = {name: create_key(cluster.kms(name))["KeyId"] for name in (US, EU)}
    shutil.rmtree(cluster.data / EU)
    with started(cluster):
        keys[EU] = create_key(cluster.kms(EU))["KeyId"]
    with started(cluster):
        for name, key in keys.items():
            assert [it["KeyId"] for it in cluster.kms(name).list_keys()["Keys"]] == [key]


def test_an_empty_exclusion_marker_excludes_the_node(tmp_path):
    with stopped_region(tmp_path, 1) as (cluster, keys):
        (cluster.data_dir(US, 1) / "raft/other-group").touch()
        cluster.start_node(US, 1)
        eventually(lambda: "another Raft group than its region" in cluster.log(), True)
        follow_remedy(cluster, (US, 1))
        assert_everywhere(cluster, keys)


def test_a_killed_node_without_its_log_does_not_start_empty(tmp_path):
    with started(region(tmp_path, 1)) as cluster:
        directory = cluster.data_dir(US, 1)
        save = ("snapshot", "save", tmp_path / "file", "--data-dir")
        assert "another process is using" in meridian(*save, directory).stderr
        assert "name the data directory of one" in meridian(*save, tmp_path / "no").stderr
        eventually((directory / "members").exists, True)
        cluster.kill_node(US, 1)
        shutil.rmtree(directory / "raft/log")
        cluster.start_node(US, 1)
        assert cluster.processes[US, 1].wait(WAIT_S) == 1
        assert "empty its data directory" in cluster.log()
        assert "neither a Raft snapshot nor a saved state" in meridian(*save, directory).stderr
        shutil.rmtree(directory)
        cluster.start()


@slow
def test_the_last_node_with_data_prints_a_remedy_that_works(tmp_path):
    with started(region(tmp_path, 3)) as cluster:
        keys, (*lost, last) = set(), cluster.nodes
        add_keys(cluster, keys, 5)
        for node in cluster.nodes:
            cluster.kill_node(*node)
        for node in lost:
            shutil.rmtree(cluster.data_dir(*node))
            cluster.start_node(*node)
        cluster.wait_until_healthy()
        cluster.start_node(*last)
        eventually(lambda: "another Raft group than" in cluster.log(), True)
        assert follow_remedy(cluster, last)["incomplete"] is None
        assert_everywhere(cluster, keys)
