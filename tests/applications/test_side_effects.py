"""Meridian damages nothing of the user's, and says where it may be the cause of a result."""

import json
import sys

import pytest

from cluster import binary
from harness import CLIENT, meridian_test, program, result_of
from hunting import Project

STATE = json.dumps({"resources": [{"type": "aws_kms_key"}]})
# Like `tofu apply`, it replaces the state in the file of its last argument.
TOFU = f"""#!{sys.executable}{CLIENT}
import pathlib, sys
state = pathlib.Path(sys.argv[-1])
print(state.read_text() if state.exists() else None, file=open("seen", "a"))
state.write_text(json.dumps({{"resources": [kms("ListKeys")]}}))
"""


def terraform_project(directory, files):
    for name in files:
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
    project = Project.of_files(directory, {"tofu": TOFU, "main.tf": ""} | files)
    (directory / "tofu").chmod(0o700)
    return project


@pytest.mark.parametrize(
    ("options", "state", "configuration"),
    [
        ([], "terraform.tfstate", ""),
        (["-chdir=keys"], "keys/terraform.tfstate", ""),
        (["-state", "mine"], "mine", ""),
        ([], "terraform.tfstate.d/stage/terraform.tfstate", ""),
        ([], "a/state", 'terraform {\n  backend "local" {\n    path = "a/state"\n  }\n}'),
    ],
)
def test_a_local_state_is_copied_before_the_run(tmp_path, options, state, configuration):
    terraform_project(tmp_path, {state: STATE, "main.tf": configuration})
    for _ in range(2):
        finished = meridian_test("--", "./tofu", *options, "apply", state, cwd=tmp_path)
        assert f"{state} has resources" in finished.stderr
    copies = list(tmp_path.rglob("*.backup"))
    assert STATE in [it.read_text() for it in copies]
    assert {it.stat().st_mode & 0o777 for it in copies} == {0o600}


def test_a_remote_state_gets_a_warning(tmp_path):
    terraform_project(tmp_path, {".terraform/terraform.tfstate": '{"backend": {"type": "s3"}}'})
    assert "backend `s3`" in meridian_test("--", "./tofu", "apply", cwd=tmp_path).stderr


@pytest.mark.parametrize("state", [STATE, None])
def test_each_run_of_a_hunt_starts_from_the_users_state(tmp_path, state):
    file = tmp_path / "terraform.tfstate"
    project = terraform_project(tmp_path, {file.name: state} if state else {})
    options = ("--only=persistent-errors", "--jobs=2")
    hunt = project.hunt(*options, "--", "./tofu", "apply", file.name, code=None)
    assert hunt["runs"] > 2
    assert (tmp_path / "seen").read_text().splitlines() == [str(state)] * hunt["runs"]
    assert (file.read_text() if file.exists() else None) == state


def test_a_computed_directory_and_a_new_workspace_are_restored(tmp_path):
    script = """set -e; cd "$(dirname "$0")"
        mkdir -p terraform.tfstate.d .terraform; mkdir terraform.tfstate.d/ci
        echo ci > .terraform/environment
        ../tofu apply terraform.tfstate"""
    files = {"keys/deploy.sh": script, "keys/terraform.tfstate": STATE}
    project = terraform_project(tmp_path, files)
    (tmp_path / "main.tf").unlink()
    assert project.hunt("--only=slow-calls", "--", "sh", "keys/deploy.sh", code=0)["survives"]
    assert (tmp_path / "keys/terraform.tfstate").read_text() == STATE
    assert not (tmp_path / "keys/.terraform/environment").exists()


def test_input_that_the_command_does_not_get_is_named():
    with open(__file__) as answers:
        finished = meridian_test(*program('kms("ListKeys")'), stdin=answers)
    assert "standard input is closed" in finished.stderr


def test_a_failure_in_the_supplied_region_names_the_flag(monkeypatch):
    for name in ("AWS_REGION", "AWS_DEFAULT_REGION"):
        monkeypatch.delenv(name, raising=False)
    source = 'assert "Keys" in kms("ListKeys", os.environ.get("AWS_REGION", "eu-west-1"))'
    arguments = ("--fault=refuse us-east-1 ServiceUnavailable", *program(source))
    assert "add --no-default-region" in meridian_test(*arguments).stderr
    result_of("--no-default-region", *arguments, code=0)


def test_a_failure_after_skipping_names_the_command_in_real_time():
    source = "import boto3, time; boto3.client('kms').list_keys(); time.sleep(60); exit(1)"
    printed = meridian_test("--skip-waits", *program(source)).stderr
    assert "to rule that out: meridian test --profile instant -- " in printed


@pytest.mark.parametrize(("requests", "gaps"), [(1, 1), (2, 0)])
def test_a_last_request_that_failed_is_a_gap(requests, gaps):
    fault = "--fault=refuse us-east-1 ThrottlingException --first 1"
    assert len(result_of(fault, *program('kms("ListKeys");' * requests))["gaps"]) == gaps


@pytest.mark.slow
def test_parallel_runs_work_under_a_low_file_limit(tmp_path):
    source = """
import resource
assert resource.getrlimit(resource.RLIMIT_NOFILE)[0] == 64
for operation in ("ListKeys", "ListAliases") * 3: kms(operation)
"""
    limited = ["sh", "-c", 'ulimit -Sn 64; exec "$@"', "sh", binary()]
    hunt = ["hunt", "--jobs=10", "--only=persistent-errors", "--require-complete", "--budget=1h"]
    Project(tmp_path, {}).run([*limited, *hunt, *program(source)], 0)
