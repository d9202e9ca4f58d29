"""Opens the fixtures, and compares what a release answered with what the current program does."""

import json
import tarfile
from pathlib import Path

import pytest

import surroundings  # noqa: F401
from cluster import binary

FIXTURES = Path(__file__).with_name("fixtures")
RELEASES = sorted(it.name for it in FIXTURES.iterdir())
PROGRAM = binary()

each_release = pytest.mark.parametrize("release", RELEASES)


def unpack(release, name, directory):
    with tarfile.open(FIXTURES / release / f"{name}.tar.xz") as archive:
        archive.extractall(directory, filter="tar")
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
