"""Runs `meridian hunt` on a project in a directory of its own."""

import json
import os
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from cluster import binary

SUITES = Path(__file__).with_name("suites")
PYTEST = (sys.executable, "-m", "pytest")
TIMEOUT_S = 800

# The rule and the function of the fatal call, for each mistake that suites/python has.
MISTAKES = {
    ("no-failover", "Records.open"),
    ("error-handling", "Tokens.subject_of"),
    ("no-retries", "Records.seal"),
    ("rotation", "Records.current_material"),
    ("not-idempotent", "Tenants.create"),
    ("stale-read", "Tenants.key_of"),
    ("replication-lag", "Tenants.replicate"),
}


def mistakes_in(findings):
    found = [(it["id"].rpartition("-")[0], it["location"]["function"]) for it in findings]
    # Two lines use the client without retries, and its finding names the one that was tried first.
    same_client = {("no-retries", "Records.current_material"): ("no-retries", "Records.seal")}
    return {same_client.get(it, it) for it in found}


@dataclass
class Project:
    directory: Path
    variables: dict[str, str]

    @staticmethod
    def copy(suite, directory, **variables):
        return Project(shutil.copytree(SUITES / suite, directory / suite), variables)

    @staticmethod
    def of_files(directory, files, **variables):
        for name, text in files.items():
            (directory / name).write_text(text)
        return Project(directory, variables)

    def run(self, command, code, **options):
        # An inner pytest would take these for its own.
        inherited = {k: v for k, v in os.environ.items() if not k.startswith("PYTEST_")}
        path = {"PATH": f"{Path(binary()).parent}:{os.environ['PATH']}"}
        finished = subprocess.run(
            command,
            cwd=self.directory,
            env=inherited | path | self.variables,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
            **options,
        )
        assert code in (None, finished.returncode), finished.stderr
        return finished

    def hunt(self, *arguments, code):
        """The JSON of a hunt, with what it printed as `printed`."""
        # What is tried must not depend on the speed of the machine.
        budget = () if "--budget" in arguments else ("--budget", "1h")
        finished = self.run([binary(), "hunt", "--output", "json", *budget, *arguments], code)
        return json.loads(finished.stdout or "{}") | {"printed": finished.stderr}

    def repeat(self, finding, code=1):
        line = finding["again"].replace("meridian test", f"{binary()} test", 1)
        return self.run(line, code, shell=True)
