"""The killed data directories of every release open whole, with their ciphertexts and tokens."""

import fcntl
import hashlib
import json
import shutil
import time
from contextlib import closing, contextmanager

import pytest

import xks_proxy
from frozen import PROGRAM, check_queries, check_reads, each_release, releases_with, unpack
from launcher import Process
from processes import ACCOUNT, AP, EU, US, create_secrets, nodes, run, up, wait_for
from workload import MESSAGE, Workload, proxy_with_keys

BACKUP = "backup-6ab203b"


@contextmanager
def started(command, directory):
    if command == "node":
        create_secrets(PROGRAM, directory)
        with nodes(PROGRAM, directory) as cluster:
            yield cluster
        return
    with closing(proxy_with_keys()) as proxy:
        flags = ["--data-dir=data", "--seed=seed.json", "--xks-timeout=10000"]
        flags.append(f"--xks-proxy={xks_proxy.HOST}={proxy.address}")
        with up(PROGRAM, directory, *flags) as cluster:
            yield cluster


def digests(directory):
    files = (it for it in sorted(directory.rglob("*")) if it.is_file())
    return {it.relative_to(directory): hashlib.sha256(it.read_bytes()).digest() for it in files}


@each_release
@pytest.mark.parametrize("command", ["up", "node"])
def test_a_killed_cluster_opens_whole_and_goes_on(release, command, tmp_path):
    expected = json.loads((unpack(release, command, tmp_path) / "expected.json").read_text())
    keys = [
        it["response"]["KeyMetadata"] for it in expected["reads"] if "KeyMetadata" in it["response"]
    ]
    with started(command, tmp_path) as cluster:
        # AWS managed keys show their rotation only after a day, as CHANGELOG.md says.
        managed = [it["KeyId"] for it in keys if it["KeyManager"] == "AWS"]
        corrected = [("GetKeyRotationStatus", {"KeyId": key}) for key in managed]
        reads = [
            it for it in expected["reads"] if (it["operation"], it["request"]) not in corrected
        ]
        check_reads(cluster, reads)
        check_queries(cluster, expected["queries"])

        # An import token of the release still works.
        for request in expected["imports"]:
            cluster.kms(US, "ImportKeyMaterial", **request)
            cluster.kms(US, "Encrypt", KeyId=request["KeyId"], Plaintext=MESSAGE)

        # A rotation that waited for a replica ends. For that the regions must still agree on the
        # versions of the key.
        workload = Workload(cluster)
        waiting = {it["KeyId"] for it in keys if "lacks the next" in it["Description"]}
        assert len(waiting) == 2
        for key in waiting:
            material = workload.import_material(key, 3, AP)["KeyMaterialId"]
            workload.kms("RotateKeyOnDemand", KeyId=key)
            workload.advance(10)

            def has_rotated(key=key, material=material):
                metadata = cluster.kms(EU, "DescribeKey", KeyId=key)["KeyMetadata"]
                assert metadata["CurrentKeyMaterialId"] == material

            wait_for(has_rotated)

    with started(command, tmp_path) as cluster:
        check_reads(cluster, [it for it in expected["reads"] if it["operation"] == "Decrypt"])
    assert not list(tmp_path.rglob(f"{BACKUP}-2")), "it is converted only once"


@pytest.mark.parametrize("release", releases_with("seeded"))
def test_a_new_cluster_with_the_same_material_decrypts_and_has_the_same_ids(release, tmp_path):
    expected = json.loads((unpack(release, "seeded", tmp_path) / "expected.json").read_text())
    for seed, reads in expected["reads"].items():
        flags = ("--ephemeral", f"--seed-file={seed}", f"--default-account={ACCOUNT}")
        with up(PROGRAM, tmp_path, *flags) as cluster:
            cluster.kms(US, "CreateKey", Tags=expected["tags"])
            check_reads(cluster, reads)


@pytest.fixture
def old(tmp_path):
    """The data directory of one node of 6ab203b, with a snapshot and a log after it."""
    return unpack("6ab203b", "node", tmp_path) / f"{US}-node-3"


def refusal(directory, *command):
    """Runs a command that has to fail and leave the directory as it is."""
    before = digests(directory)
    code, _, stderr = run(PROGRAM, *command, cwd=directory.parent)
    assert code == 1, stderr
    assert digests(directory) == before
    assert directory.name in stderr
    return stderr


def node_refusal(directory):
    flags = ("--listen=127.0.0.1:0", "--peer-listen=127.0.0.1:0", f"--data-dir={directory.name}")
    return refusal(directory, "node", f"--config={US}-node-3.toml", *flags)


def test_a_conversion_that_is_killed_loses_nothing_and_keeps_the_old_data(tmp_path):
    data = unpack("6ab203b", "up", tmp_path) / "data"
    before = digests(data)
    for moment in ("upgrade.tmp", f"upgrade.tmp/new/{US}/node-1/raft"):
        command = [PROGRAM, "up", "--listen=0", "--data-dir=data"]
        with Process(command, tmp_path / "log", cwd=tmp_path) as running:
            while not (data / moment).exists():
                assert running.poll() is None and not (data / BACKUP).exists()
                time.sleep(0.001)
    expected = json.loads((tmp_path / "expected.json").read_text())
    with started("up", tmp_path) as cluster:
        check_reads(cluster, [it for it in expected["reads"] if it["operation"] == "ListKeys"])
    assert digests(data / BACKUP) == {k: v for k, v in before.items() if k.parts[0] != "secrets"}
    assert digests(data / BACKUP / "secrets") == digests(data / "secrets")
    assert not list(data.glob("upgrade.*"))


def test_old_data_is_found_without_its_notes_and_beside_a_damaged_copy(tmp_path):
    unpack("6ab203b", "up", tmp_path)
    moved_aside = tmp_path / f"data/{EU}/node-1.damaged-1/log"
    moved_aside.mkdir(parents=True)
    (moved_aside / "db").write_text("damaged")
    for note in [*tmp_path.glob("data/*/nodes"), *tmp_path.glob("data/*/*/owner")]:
        note.unlink()
    expected = json.loads((tmp_path / "expected.json").read_text())
    with up(PROGRAM, tmp_path, "--data-dir=data", f"--regions={EU}") as cluster:
        check_reads(cluster, [it for it in expected["reads"] if it["operation"] == "ListKeys"])


def test_a_damaged_old_snapshot_is_refused(old):
    (old / "snapshot").write_bytes((old / "snapshot").read_bytes()[:-1])
    assert "reading the snapshot: the file is corrupt" in node_refusal(old)


def test_an_old_log_without_its_snapshot_is_refused(old):
    (old / "snapshot").unlink()
    assert "the log has a gap after the snapshot" in node_refusal(old)


def test_an_old_snapshot_without_its_log_is_refused(old):
    shutil.rmtree(old / "log")
    assert "from release 6ab203b" in node_refusal(old)


def test_old_data_beside_current_data_is_refused(old):
    (old / "raft/log").mkdir(parents=True)
    assert "data from release 6ab203b, and data from a later release" in node_refusal(old)


def test_old_data_that_is_in_use_is_refused(old):
    with (old / "log/db").open("rb") as database:
        fcntl.flock(database, fcntl.LOCK_EX)
        assert "still running" in node_refusal(old)


@each_release
def test_the_data_of_a_node_is_refused_by_up(release, tmp_path):
    directory = unpack(release, "node", tmp_path) / f"{EU}-node-1"
    said = refusal(directory, "up", "--listen=0", f"--data-dir={directory.name}")
    assert "it holds the data of `meridian node`" in said


def test_the_data_of_up_is_refused_by_a_node(old):
    assert "it holds the data of `meridian up`" in node_refusal(
        unpack("6ab203b", "up", old.parent) / "data"
    )
