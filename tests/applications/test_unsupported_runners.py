"""A test runner without a plugin is named. A plain script is not."""

import json
import sys
from pathlib import Path

import pytest

import install
from hunting import Project
from programs import program

PLUGINS = install.ROOT / "crates/meridian-harness/plugins"
UNITTEST = """
import unittest

class Tests(unittest.TestCase):
    def test_a(self): pass
    def test_b(self): pass

if __name__ == "__main__":
    unittest.main()
"""
PYTHON_FILES = {
    "test_app.py": UNITTEST,
    "script.py": "import unittest.mock; unittest.TestCase().assertTrue(1)",
    "nested.py": "import unittest\ndef test(): unittest.main('test_app', argv=[''], exit=False)",
    "settings.py": "",
    "app.robot": "*** Test Cases ***\nA\n    No Operation\n",
    "features/app.feature": "Feature: A\n  Scenario: B\n",
    "features/steps/steps.py": "",
}


def reported(directory: Path, files: dict[str, str], *command: str, **variables: str) -> list[str]:
    for name in files:
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
    defaults = {
        "MERIDIAN_TEST_EVENTS": str(directory / "events"),
        "MERIDIAN_TEST_ROOT": str(directory),
        "NODE_OPTIONS": f'--require "{PLUGINS}/node/preload.cjs"',
        "PYTHONPATH": str(PLUGINS / "python"),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }
    Project.of_files(directory, files | {"events": ""}, **defaults | variables).run(command, 0)
    events = map(json.loads, (directory / "events").read_text().splitlines())
    return [it["runner"] for it in events if it["event"] == "unsupported"]


def package(name: str, version: str, file: str) -> dict[str, str]:
    """A stub, since future versions cannot be installed."""
    manifest = json.dumps({"version": version})
    return {
        f"node_modules/{name}/package.json": manifest,
        f"node_modules/{name}/{file}": f"exports.prototype = {manifest};",
    }


@pytest.mark.parametrize(
    ("arguments", "runners"),
    [
        ("-m unittest", ["unittest"]),
        ("test_app.py", ["unittest"]),
        ("script.py", []),
        ("-m pytest test_app.py nested.py", []),
    ],
)
def test_unittest(tmp_path: Path, arguments: str, runners: list[str]) -> None:
    assert reported(tmp_path, PYTHON_FILES, sys.executable, *arguments.split()) == runners


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "runner"),
    [
        ("behave", "behave"),
        ("django test --settings settings", "Django's test runner"),
        ("nose2", "nose2"),
        ("robot app.robot", "Robot Framework"),
        ("twisted.trial test_app", "Twisted's trial"),
    ],
)
def test_other_python_runners(tmp_path: Path, arguments: str, runner: str) -> None:
    packages = install.python_directory(Path(__file__).with_name("requirements-runners.txt"))
    command, path = (sys.executable, "-m", *arguments.split()), f"{PLUGINS}/python:{packages}"
    assert reported(tmp_path, PYTHON_FILES, *command, PYTHONPATH=path) == [runner]


@pytest.mark.parametrize(
    ("name", "version", "argument", "runners"),
    [
        ("jest", "31.0.0", "run", ["jest 31.0.0"]),
        ("mocha", "13.0.0", "run", ["mocha 13.0.0"]),
        ("vitest", "2.1.9", "run", ["vitest 2.1.9"]),
        ("ava", "6.0.0", "run", ["ava"]),
        ("@playwright/test", "1.0.0", "test", ["playwright"]),
        ("@playwright/test", "1.0.0", "install", []),
        ("mocha", "12.0.0", "run", []),
        ("tsx", "4.0.0", "run", []),
    ],
)
def test_the_command_of_a_package(
    tmp_path: Path, name: str, version: str, argument: str, runners: list[str]
) -> None:
    (tmp_path / "command").symlink_to(f"node_modules/{name}/moved.js")
    files = package(name, version, "moved.js")
    assert reported(tmp_path, files, program("node"), "command", argument) == runners


@pytest.mark.parametrize(
    ("name", "file", "runners"),
    [
        ("jest-runtime", "build/index.js", ["jest 8.0.0"]),
        ("mocha", "lib/mocha.js", ["mocha 8.0.0"]),
        ("tape", "index.js", ["tape"]),
        ("@jest/reporters", "build/index.js", []),
    ],
)
def test_a_runner_as_a_library(tmp_path: Path, name: str, file: str, runners: list[str]) -> None:
    files = package(name, "8.0.0", file) | {"script.cjs": f'require("{name}/{file}");'}
    command = (program("node"), "script.cjs")
    assert reported(tmp_path, files, *command) == runners
    assert reported(tmp_path, files, *command, MERIDIAN_TEST_ID="outer") == []


@pytest.mark.parametrize(
    ("arguments", "is_reported"),
    [("--test script.cjs", True), ("tests.cjs", True), ("script.cjs", False)],
)
def test_an_unknown_version_of_node(tmp_path: Path, arguments: str, is_reported: bool) -> None:
    files = {
        "version.cjs": 'Object.defineProperty(process.versions, "node", { value: "99.0.0" });',
        "tests.cjs": 'require("node:test")("a", () => {});',
        "script.cjs": "",
    }
    options = f'--require ./version.cjs --require "{PLUGINS}/node/preload.cjs"'
    runners = reported(tmp_path, files, program("node"), *arguments.split(), NODE_OPTIONS=options)
    assert runners == ["node:test 99.0.0"] * is_reported


def test_a_runner_in_which_no_plugin_loads_is_named_by_its_command(tmp_path):
    script = f"#!{sys.executable}\nimport boto3; boto3.client('kms').list_keys()"
    project = Project.of_files(tmp_path, {"deno": script})
    (tmp_path / "deno").chmod(0o700)
    hunt = project.hunt("--only", "refused-calls", "--", "./deno", "test", code=0)
    assert "deno test has no plugin" in hunt["printed"]
    assert hunt["complete"] and "deno test has no plugin" in hunt["gaps"][0]["what"]
