"""No extreme value of a flag causes a panic. The flags are taken from each command's help."""

import os
import re
import subprocess

import pytest

from cluster import Cluster, binary, started

US, EU = "us-east-1", "eu-west-1"
NUMBERS = ("0", str(2**63), str(2**64 - 1))
EXTREMES = {
    "DURATION": ("0s", "100y", "500000000000y"),
    "TIME": ("1970-01-01", "9999-12-31T23:59:59Z"),
    "FACTOR": ("0", "1e-320", "1e308"),
    "FRACTION": ("0", "1e-320", "1"),
    "LIST": ("0-18446744073709551615", "9999"),
} | dict.fromkeys(("N", "K", "MS", "DAYS", "STATUS_CODE"), NUMBERS)
SMALL = f"--regions {US}"

# The arguments with which each command runs and ends. X is a flag with its value.
LINES = {
    "up": f"X --ephemeral --listen 0 --attached {SMALL}",
    "down": "X",
    "logs": "X",
    "key create": f"X --region {US}",
    "key import": "X imported --all-regions --random",
    "key rotate": "X plain --timeout=1s",
    "key replicate": f"X plain --to {EU}",
    "key move": f"X plain --to {US}",
    "key delete": "X doomed --all-regions",
    "key cancel-deletion": "X doomed --all-regions",
    "key enable": "X plain --all-regions",
    "key disable": "X doomed --all-regions",
    "key delete-material": "X imported 0 --all-regions",
    "key alias": "X plain second --all-regions",
    "key delete-alias": "X plain second --all-regions",
    "key wait": "X plain --state Enabled",
    "test": f"X {SMALL} --profile instant -- true",
    "hunt": f"X {SMALL} -- true",
    "replay": "X replica-creating-for-ten-minutes --simulate",
    "scenario run": "X scenario.yaml --simulate",
    "simulate": f"X --first-seed={2**64 - 1} --operations=5",
    "verdict": "X",
    "secrets create": f"X --dir secrets {SMALL}",
}
TARGETS = {"FROM": US, "TO": EU, "REGION": US, "REGION/NODE": f"{US}/1", "PHASE": "creating"}
TARGETS |= {"CODE": "ThrottlingException", "DURATION": "1ms", "BYTES_PER_S": "100000"}


def help_of(path):
    return subprocess.check_output([binary(), *path, "--help"], text=True)


def commands(path=()):
    """Each command without subcommands, with its help."""
    text = help_of(path)
    sections = re.findall(r"^[\w -]*[Cc]ommands:\n((?:  .*\n)+)", text, re.M)
    names = [it for it in re.findall(r"^  ([a-z-]+)", "".join(sections), re.M) if it != "help"]
    if not names:
        yield " ".join(path), text
    for name in names:
        yield from commands((*path, name))


def extreme_lines(command, text):
    flags = re.findall(r"^ +(?:-\w, )?(--[a-z-]+)(?: |\[=)<(\w+)>", text, re.M)
    given = [(flag, value) for flag, kind in flags for value in EXTREMES.get(kind, ())]
    if command == "clock advance":
        yield from ([it] for it in EXTREMES["DURATION"])
    if not given:
        return
    if command.startswith("chaos "):
        usage = re.search(rf"meridian {command} (.*) \[OPTIONS\]", text)[1].split()
        line = ["X", *(TARGETS[it] for it in usage)]
        if usage[-1] in ("DURATION", "BYTES_PER_S"):
            values = NUMBERS if usage[-1] == "BYTES_PER_S" else (*EXTREMES["DURATION"], "-100y")
            yield from ([*line[1:-1], it] for it in values)
    else:
        line = LINES[command].split()
    for flag, value in given:
        rest = [it for it in line[1:] if not it.startswith(f"{flag}=")]
        if (
            flag in ("--random-seed", "--skip-faults", "--skip-operations")
            and command == "simulate"
        ):
            rest = ["--operations=5", *([] if flag == "--random-seed" else ["--random-seed=1"])]
        yield [f"{flag}={value}", *rest]


@pytest.mark.slow
def test_no_extreme_value_causes_a_panic(tmp_path):
    (tmp_path / "scenario.yaml").write_text("version: 1\nname: n\ntimeline: [{say: hello}]\n")
    with started(Cluster(tmp_path, (US, EU), 1)) as cluster:
        for alias, origin in (
            ("plain", "aws-kms"),
            ("doomed", "aws-kms"),
            ("imported", "external"),
        ):
            flags = ("--region", US, "--multi-region", "--origin", origin, "--alias", alias)
            cluster.command("key", "create", *flags)
        variables = os.environ | {"MERIDIAN_ENDPOINT": cluster.endpoint}
        tried = 0
        for command, text in commands():
            for arguments in extreme_lines(command, text):
                line = [binary(), *command.split(), *arguments]
                finished = subprocess.run(
                    line,
                    cwd=tmp_path,
                    env=variables,
                    input="",
                    capture_output=True,
                    text=True,
                    timeout=60,
                )
                assert 0 <= finished.returncode != 101, (line, finished.stderr)
                assert "panicked" not in finished.stderr, (line, finished.stderr)
                if command.startswith("chaos ") and finished.returncode == 0:
                    cluster.heal()
                tried += 1
        assert tried > 300
    assert "panicked" not in (tmp_path / "stderr").read_text()
