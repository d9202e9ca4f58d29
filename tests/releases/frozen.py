"""Opens the fixtures, and compares what a release answered with what the current program does."""

import json
import tarfile
from functools import partial
from pathlib import Path

import pytest

import surroundings  # noqa: F401
from archives import extract
from cluster import binary
from processes import wait_for

FIXTURES = Path(__file__).with_name("fixtures")
SEEDS = Path(__file__).with_name("seeds")
RELEASES = sorted(it.name for it in FIXTURES.iterdir())
PROGRAM = binary()

each_release = pytest.mark.parametrize("release", RELEASES)


def releases_with(name):
    """The releases that had a feature, and so have its file in their fixture."""
    releases = sorted(it.parent.name for it in FIXTURES.glob(f"*/{name}.*"))
    assert releases, f"no fixture has {name}"
    return releases


def unpack(release, name, directory):
    with tarfile.open(FIXTURES / release / f"{name}.tar.xz") as archive:
        extract(archive, directory)
    return directory


def recorded(release, part):
    return json.loads((FIXTURES / release / "surface.json").read_text())[part]


def differences(old, new, path=""):
    """Where `new` lacks something of `old` or has another value. It may have more members."""
    if isinstance(old, dict) and isinstance(new, dict):
        return [
            difference
            for name, value in old.items()
            for difference in differences(value, new.get(name, "MISSING"), f"{path}.{name}")
        ]
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        pairs = enumerate(zip(old, new, strict=True))
        return [it for index, pair in pairs for it in differences(*pair, f"{path}[{index}]")]
    return [] if old == new else [f"{path}: {old!r} is now {new!r}"]


def comparable(operation, response):
    """Without what later releases have corrected, which CHANGELOG.md lists."""
    if operation == "GetKeyPolicy":
        return json.loads(response["Policy"])
    if operation == "ListAliases":
        return [it for it in response["Aliases"] if "TargetKeyId" in it]
    return response


def check_read(cluster, port, read):
    region, operation, request = read["region"], read["operation"], read["request"]
    response = cluster.kms(region, operation, port, **request)
    old, new = (comparable(operation, it) for it in (read["response"], response))
    assert not differences(old, new), (region, port, operation, request)


def check_reads(cluster, reads):
    """Asks every node, since each has its own snapshot and log."""
    for read in reads:
        for port in cluster.nodes[read["region"]]:
            wait_for(partial(check_read, cluster, port, read))


def check_queries(cluster, queries):
    for query in queries:
        request = {name: it for name, it in query.items() if name != "response"}
        assert cluster.query(**request) == query["response"]
