"""The snapshot files of every release restore, with `up --from` and into nodes."""

import json

import pytest

from frozen import PROGRAM, check_queries, check_reads, releases_with, unpack
from processes import REGIONS, configure_nodes, nodes, output, up


@pytest.mark.parametrize("release", releases_with("snapshots"))
@pytest.mark.parametrize(
    "saved_by, restored_by",
    [
        ("ephemeral", "up"),
        ("node", "node"),
        pytest.param("ephemeral", "node", marks=pytest.mark.slow),
        pytest.param("node", "up", marks=pytest.mark.slow),
        pytest.param("up", "up", marks=pytest.mark.slow),
        pytest.param("up", "node", marks=pytest.mark.slow),
    ],
)
def test_a_snapshot_restores_everything(release, saved_by, restored_by, tmp_path):
    directory = unpack(release, "snapshots", tmp_path) / saved_by
    expected = json.loads((directory / "expected.json").read_text())
    if restored_by == "up":
        key_files = [] if saved_by == "ephemeral" else ["--secrets-dir=secrets"]
        restored = up(PROGRAM, directory, "--from=snapshot", *key_files)
    else:
        configure_nodes(directory, {(region, 1): "" for region in REGIONS})
        for file in directory.glob("*.toml"):
            output(PROGRAM, "snapshot", "restore", "snapshot", f"--config={file}", cwd=directory)
        restored = nodes(PROGRAM, directory)
    with restored as cluster:
        check_reads(cluster, expected["reads"])
        check_queries(cluster, expected["queries"])
        for request in expected["imports"]:
            cluster.kms(REGIONS[0], "ImportKeyMaterial", **request)
