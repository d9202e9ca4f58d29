"""tests/packages starts these tests."""

import os
import subprocess
from pathlib import Path

import pytest

from install import ROOT, TARGET
from newcomer import Newcomer, documented

# Many tests compile Meridian, or are the first to need the packages.
TIMEOUT_S = 3600


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        item.add_marker(pytest.mark.timeout(TIMEOUT_S))


@pytest.fixture(scope="session")
def packages() -> Path:
    """The folder with the built packages."""
    if built := os.environ.get("MERIDIAN_PACKAGES"):
        return Path(built).resolve()
    program = os.environ.get("MERIDIAN_BIN")
    options = ["--program", program] if program else []
    subprocess.run([ROOT / documented("deploy/packages/build"), *options], check=True)
    return TARGET / "packages"


@pytest.fixture
def newcomer(tmp_path: Path) -> Newcomer:
    return Newcomer(tmp_path)


@pytest.fixture
def user(newcomer: Newcomer, packages: Path) -> Newcomer:
    """A newcomer who has the built packages in $PACKAGES."""
    newcomer.env["PACKAGES"] = str(packages)
    return newcomer
