"""A release's own tests of its client packages and examples pass, unchanged, with this program."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from frozen import PROGRAM, releases_with, unpack
from install import ROOT, TARGET
from own_tests import CLIENTS, CONTRACT, EARLIER_CLIENTS, EXAMPLES, GO, JAVA, MOTO, PAGES
from programs import program

pytestmark = [
    pytest.mark.slow,
    pytest.mark.timeout(1800),
    pytest.mark.parametrize("release", releases_with("own-tests")),
]
each_version = pytest.mark.parametrize("packages", ["released", "current"])

# The tests inside clients/, which stay those of the release.
PACKAGE_TESTS = (
    "contract.yaml",
    "go/*_test.go",
    "go/testdata",
    "java/src/test",
    "javascript/test",
    "python/tests",
    "rust/examples",
    "rust/tests",
)
# The program that each suite needs, and the arguments of pytest.
SUITES = {
    "fixtures": ("node", CLIENTS, EARLIER_CLIENTS),
    "moto": ("moto_server", MOTO),
    "contract": ("node", CONTRACT, "-k", "not [rust-"),
    "go": ("go", GO, "-k", "the_go_package or clean_clusters"),
    "java": ("mvn", JAVA, "-k", "the_java_package or clean_clusters"),
}
# These use every core, and have timeouts in real time.
FULL_HUNTS = "test_slow_examples_work_as_written"
# The wording of text for people may change. These edits apply only to the output that a page shows.
REWORDED = {
    "1798fc5f": [
        ("docs/guide/failover.md", "at most 1.1 s", "at most 1.1 s (probed every 0.25 s)"),
        ("docs/guide/failover.md", "at most 0.6 s", "at most 0.6 s (probed every 0.25 s)"),
        ("docs/guide/test.md", "warning: the fault `cut", "  - the fault `cut"),
    ]
}


def reword_output(page: Path, old: str, new: str) -> None:
    text = page.read_text()
    [block] = (it for it in re.findall(r"^```text\n.*?^```", text, re.M | re.S) if old in it)
    page.write_text(text.replace(block, block.replace(old, new)))


def checkout(release: str, packages: str, directory: Path) -> Path:
    root = unpack(release, "own-tests", directory / release)
    if packages == "current":
        clients = root / "clients"
        released = clients.rename(directory / "released-clients")
        built = shutil.ignore_patterns("target", "node_modules", "__pycache__")
        shutil.copytree(ROOT / "clients", clients, ignore=built)
        for pattern in PACKAGE_TESTS:
            for path in list(clients.glob(pattern)):
                (shutil.rmtree if path.is_dir() else os.remove)(path)
            for path in list(released.glob(pattern)):
                path.rename(clients / path.relative_to(released))
    return root


def check_passes(root: Path, *command: str, target: Path = TARGET) -> None:
    outer_run = ("PYTEST_XDIST_", "MERIDIAN_PRODUCED_ERRORS")
    variables = {name: it for name, it in os.environ.items() if not name.startswith(outer_run)}
    variables |= {"MERIDIAN_BIN": str(PROGRAM), "CARGO_TARGET_DIR": str(target)}
    finished = subprocess.run(command, cwd=root, env=variables, capture_output=True, text=True)
    print(finished.stdout, finished.stderr)
    assert finished.returncode == 0
    assert " passed" in finished.stdout


def check_pytest_passes(root: Path, *arguments: str) -> None:
    options = ("--quiet", f"--basetemp={root.with_name('tmp')}")
    check_passes(root, sys.executable, "-m", "pytest", *options, *arguments)


@each_version
@pytest.mark.parametrize("suite", SUITES)
def test_client_packages(release, suite, packages, tmp_path):
    needed, *arguments = SUITES[suite]
    program(needed)
    check_pytest_passes(checkout(release, packages, tmp_path), *arguments)


@each_version
def test_rust_crate(release, packages, tmp_path):
    """The crate is a member of the workspace, so both versions use its current crates."""
    root = checkout(release, packages, tmp_path)
    shutil.rmtree(root / "tests")
    shutil.rmtree(root / "proto")
    for name in ("crates", "proto", "tests"):
        (root / name).symlink_to(ROOT / name)
    for name in ("Cargo.toml", "Cargo.lock"):
        shutil.copy(ROOT / name, root)
    # Cargo compares modification times, and those in the archive are zero.
    for source in root.glob("clients/rust/**/*.rs"):
        source.touch()
    command = (program("cargo"), "test", "--package=meridian-testing")
    check_passes(root, *command, target=TARGET / "releases/rust-crate")


@pytest.mark.parametrize(
    "arguments",
    [
        pytest.param([PAGES, "-k", f"not {FULL_HUNTS}"], id="pages"),
        pytest.param([PAGES, "-k", FULL_HUNTS], id="full-hunts", marks=pytest.mark.serial),
        pytest.param([EXAMPLES], id="programs"),
    ],
)
def test_examples(release, arguments, tmp_path):
    root = checkout(release, "current", tmp_path)
    for page, old, new in REWORDED.get(release, ()):
        reword_output(root / page, old, new)
    check_pytest_passes(root, *arguments)
