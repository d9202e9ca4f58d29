"""What a release needs and this machine cannot run: the workflow, and the program for macOS."""

import re
import subprocess
import sys
import tomllib

import yaml

from install import ROOT, TARGET
from package_tools import MACOS, conda_tool

WORKFLOW = ROOT / ".github/workflows/release.yml"


def test_actionlint_accepts_the_workflows_and_the_actions(newcomer):
    newcomer.add_to_path(conda_tool("actionlint"))
    # It checks an action when a workflow uses it.
    assert "uses: ./\n" in WORKFLOW.read_text()
    assert newcomer.run(f"cd '{ROOT}' && actionlint") == ""


def test_the_workflow_the_build_and_the_installer_have_the_same_platforms():
    matrix = yaml.safe_load(WORKFLOW.read_text())["jobs"]["build"]["strategy"]["matrix"]
    built = {it["target"] for it in matrix["include"]}
    assert len(built) == 4
    platforms = (ROOT / "deploy/packages/platforms.py").read_text()
    assert set(re.findall(r'Platform\("(.+?)"', platforms)) == built
    assert set(re.findall(r"name=meridian-(\S+)", (ROOT / "deploy/install").read_text())) == built


def test_no_crate_of_the_program_is_less_optimized_than_the_dist_profile():
    profiles = tomllib.loads((ROOT / "Cargo.toml").read_text())["profile"]
    overridden = set(profiles[profiles["dist"]["inherits"]].get("package", {}))
    tree = ["cargo", "tree", "--locked", "--package=meridian", "--edges=normal", "--prefix=none"]
    lines = subprocess.check_output(tree, cwd=ROOT, text=True).splitlines()
    crates = {"*", *(it.split()[0] for it in lines)}
    assert "meridian-kms" in crates
    assert overridden & crates == set()


def test_the_program_compiles_for_macos(newcomer):
    check = f"check --locked --package meridian --target-dir '{TARGET / 'macos'}'"
    if sys.platform == "darwin":
        newcomer.run(f"cd '{ROOT}' && cargo {check}")
        return
    newcomer.add_to_path(conda_tool("rust-for-macos"))
    # zig compiles the C code of the dependencies.
    find_zig = f"'{sys.executable}' -c 'import project; print(project.tools())'"
    tools = newcomer.run(find_zig, PYTHONPATH=str(ROOT / "deploy/packages")).splitlines()[-1]
    newcomer.add_to_path(tools)
    newcomer.run(f"cd '{ROOT}' && cargo-zigbuild {check} --target {MACOS}")
