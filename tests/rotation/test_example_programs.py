"""The programs in examples/, started as their headers say."""

import subprocess
import sys
from pathlib import Path

import pytest

from cluster import binary
from drivers import REGIONS

EXAMPLES = Path(__file__).resolve().parents[2] / "examples"


@pytest.mark.slow
@pytest.mark.parametrize("name", ["rotate_boto3.py", "rotate_grpc.py"])
@pytest.mark.parametrize("profile", ["aws-typical", "always-stale"])
def test_an_example_survives_lag_and_short_pages(name, profile, tmp_path):
    faults = [f"--profile={profile}", *(f"--fault=short-pages {it}" for it in REGIONS)]
    command = [binary(), "test", "--skip-waits", *faults, "--", sys.executable, EXAMPLES / name]
    finished = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    output = finished.stdout + finished.stderr
    assert finished.returncode == 0, output
    for region in REGIONS:
        assert f"{region} decrypts old data" in output
        assert f"{region} decrypts new data" in output
