"""A hunt names each bug once, blames the right request, and can be continued."""

import sys

import pytest

from hunting import Project
from toolchains import ROOT

CLIENT = 'import boto3, logging, os, time\nkms = boto3.client("kms", "us-east-1")\n'
APP = ("--", sys.executable, "app.py")
slow = pytest.mark.slow

CATCH_ALL = """
try:
    key = kms.create_key()["KeyMetadata"]["KeyId"]
    kms.describe_key(KeyId=key)
    kms.enable_key_rotation(KeyId=key)
except Exception:
    logging.exception("setup failed")
"""
FILE_DATE = """
key = kms.create_key()["KeyMetadata"]["KeyId"]
while True:
    try: kms.describe_key(KeyId=key); break
    except kms.exceptions.NotFoundException: time.sleep(3)
open("key", "w").write(key)
assert time.time() - os.path.getmtime("key") < 2
"""


def project(directory, source, **files):
    return Project.of_files(directory, {"app.py": CLIENT + source} | files)


def test_skipped_time_causes_no_finding(tmp_path):
    hunt = project(tmp_path, FILE_DATE).hunt("--only=stale-read", "--fail-on=warning", *APP, code=0)
    assert hunt["survives"] and "passed the same fault in real time" in hunt["notes"][0]


@slow
def test_one_catch_all_is_one_error(tmp_path):
    app = project(tmp_path, CATCH_ALL)
    hunt = app.hunt("--only=persistent-errors,stale-read", *APP, code=1)
    findings, printed = hunt["findings"], hunt["printed"]
    assert len(findings) >= 3 and len({it["group"] for it in findings}) == 1
    assert not any(it["silent"] or it["request"].endswith("succeeded") for it in findings)
    assert printed.count("✗") == 1 and "stops at a KMS error, but exits with 0" in printed
    assert all(it["id"] in printed for it in findings)
    assert hunt["summary"].startswith("1 error")


@slow
def test_the_program_of_the_readme_gets_at_most_30_lines(tmp_path):
    source = (ROOT / "README.md").read_text().split("```python\n")[1].split("```")[0]
    hunt = Project.of_files(tmp_path, {"app.py": source}).hunt(*APP, code=1)
    # A terminal shows the progress in one line that disappears.
    progress = ("running the command", "injecting faults")
    lines = [it for it in hunt["printed"].splitlines() if not it.startswith(progress)]
    assert len(lines) <= 30, hunt["printed"]


@slow
def test_a_line_that_needs_every_region_is_named(tmp_path):
    source = """for region in ("us-east-1", "eu-west-1"):
        boto3.client("kms", region).encrypt(KeyId="alias/app", Plaintext=b"x")"""
    seed = "version: 4\nkeys:\n"
    seed += "- {name: app, region: us-east-1, replicas: [eu-west-1], aliases: [alias/app]}"
    app = project(tmp_path, source, seed=seed)
    printed = app.hunt("--only=regions-down", "--seed-file=seed", *APP, code=0)["printed"]
    assert "fails if any one of its regions is down" in printed
    assert "no region could answer" not in printed


def test_a_lost_create_key_keeps_its_earlier_id(tmp_path):
    app = project(tmp_path, "kms.create_key()")
    app.variables["AWS_MAX_ATTEMPTS"] = "1"
    [no_retries] = app.hunt("--only=refused-calls", *APP, code=1)["findings"]
    (tmp_path / "accepted").write_text(no_retries["id"])
    options = ("--only=lost-response", "--fail-on=warning", "--baseline=accepted")
    assert app.hunt(*options, *APP, code=0)["warnings"][0]["accepted"]


def test_a_continued_hunt_notices_what_has_changed(tmp_path):
    app = project(tmp_path, "kms.list_keys()")

    def go_on(*options):
        return app.hunt("--continue", "--budget", "1ms", *options, *APP, code=0)["printed"]

    assert "there is no" in go_on()
    unchanged = go_on()
    assert "starts again" not in unchanged and "nothing was tested" in unchanged
    (tmp_path / "retries.py").write_text("ATTEMPTS = 2")
    assert "retries.py has changed" in go_on()
    assert "other options" in go_on("--no-skip-waits")
    (tmp_path / ".meridian-hunt/progress.json").write_text("{")
    assert "starts again: reading" in go_on()
