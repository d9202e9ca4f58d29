"""The schema is one that others can generate clients from: it keeps the rules in proto/buf.yaml."""

import subprocess
from pathlib import Path

from programs import program

PROTO = Path(__file__).resolve().parents[2] / "proto"


def test_the_schema_keeps_its_rules():
    command = [program("buf"), "lint"]
    linted = subprocess.run(command, cwd=PROTO, capture_output=True, text=True, timeout=60)
    assert linted.returncode == 0, linted.stdout + linted.stderr
