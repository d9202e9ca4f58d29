"""A first run that tests nothing says what was seen, and a flag without effect says so."""

import sys

import pytest

from cluster import binary
from harness import program, result_of
from hunting import Project

ONE_CALL = "kms('ListKeys')\n"
S3 = """
import boto3
boto3.client("s3").list_buckets()
"""


def causes(directory, *arguments, code=2):
    return result_of(*arguments, code=code, cwd=directory)["no_calls_causes"]


def test_requests_for_other_services_are_named(tmp_path):
    [cause] = causes(tmp_path, *program(S3), code=1)
    assert "other AWS services were rejected: s3 (1)" in cause
    assert result_of(*program(ONE_CALL + S3), code=1)["warnings"] == [cause]


def test_a_rejected_region_is_named_beyond_the_limits_of_the_request_log(tmp_path):
    source = program("kms('ListKeys', 'local'); kms('ListKeys', 'local')")
    run = result_of(*source, code=2, cwd=tmp_path, variables={"MERIDIAN_REQUEST_LOG": "off"})
    [cause] = run["no_calls_causes"]
    assert cause.startswith("2 requests were rejected because `local` is not an AWS region")


def test_the_flag_for_a_made_up_region_works(tmp_path):
    source = program("kms('ListKeys', 'us-test-1')")
    [cause] = causes(tmp_path, *source)
    assert result_of(*cause.split()[-2:], *source)["status"] == "survived"


def test_rejected_credentials_are_named(tmp_path):
    (tmp_path / "seed.yaml").write_text("version: 1\nauthorization: enforced\n")
    [cause] = causes(tmp_path, "--seed-file=seed.yaml", *program(ONE_CALL))
    assert "1 request was rejected with UnrecognizedClientException" in cause


def test_requests_to_sts_alone_are_named(tmp_path):
    [cause] = causes(tmp_path, *program("import boto3; boto3.client('sts').get_caller_identity()"))
    assert cause.endswith("only with other requests: GetCallerIdentity (1)")


@pytest.mark.parametrize(
    ("name", "line", "advice"),
    [
        ("a.ts", "new KMSClient({endpoint: 'http://localhost:8099'})", "--listen 8099"),
        (".env.test", "AWS=http://127.0.0.1:4566", "--listen 4566"),
        ("a.go", '"github.com/aws/aws-sdk-go/service/kms"', "--as-aws"),
        ("a.yml", "image: nsmithuk/local-kms", "--default-account 111122223333 --profile instant"),
        ("a.yml", "image: motoserver/moto", "--default-account 123456789012"),
        ("a.js", "mockClient(KMSClient)", "mocks the KMS client"),
    ],
)
def test_a_line_that_keeps_requests_away_is_named(tmp_path, name, line, advice):
    for folder in ("node_modules", "src"):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / name).write_text(f"\n{line}\n")
    [cause] = causes(tmp_path, "--", "true")
    assert cause.startswith(f"src/{name}:2 ")
    assert advice in cause


def test_a_command_that_fails_before_any_request_gets_no_guess(tmp_path):
    [cause] = causes(tmp_path, "--", "false", code=1)
    assert cause.startswith("the command exited with code 1 before")


def test_flags_without_effect_say_so(tmp_path):
    arguments = ("--isolate=test", "--others=http://127.0.0.1:1", *program(ONE_CALL))
    isolate, others = result_of(*arguments)["warnings"]
    assert isolate.startswith("--isolate test had no effect: its pytest plugin never loaded")
    assert others.startswith("--others had no effect")
    hunt = Project(tmp_path, {}).hunt("--only=late-reads", *arguments, code=None)
    assert hunt["printed"].count(isolate) == 1


def test_a_hunt_says_what_was_seen(tmp_path):
    source = program("assert 'Keys' in kms('ListKeys', 'local')")
    finished = Project(tmp_path, {}).run([binary(), "hunt", *source], 2)
    assert "`local` is not an AWS region" in finished.stderr


def test_another_secret_replaces_test_everywhere():
    source = """
import boto3
for profile in (None, "default"):
    session = boto3.Session(profile_name=profile)
    assert session.get_credentials().secret_key == "x7Qp"
    session.client("kms").list_keys()
"""
    run = result_of("--test-secret=x7Qp", "--", sys.executable, "-c", source)
    assert "--test-secret x7Qp" in run["again"]


def test_the_hints_fit_the_settings_of_the_project(tmp_path):
    compose = "image: nsmithuk/local-kms\nenvironment: [KMS_ACCOUNT_ID=123456789012]"
    (tmp_path / "compose.yml").write_text(compose)
    (tmp_path / ".env").write_text("KMS_KEY=a\nDYNAMODB_ENDPOINT=http://localhost:8000")
    [cause] = causes(tmp_path, "--", "true")
    assert "--default-account 123456789012" in cause
