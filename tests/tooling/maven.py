"""How tests/lint and the tests run Maven."""

from __future__ import annotations

from pathlib import Path

from install import TARGET

# These JVMs end before the optimizing compiler or a parallel garbage collector would pay off.
JVM_OPTIONS = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
VARIABLES = {"MAVEN_OPTS": JVM_OPTIONS}


def command(project: Path, *arguments: str) -> list[str]:
    """Runs Maven with a local repository of its own, so that `install` leaves the user's alone."""
    options = ["--batch-mode", "--no-transfer-progress", f"--file={project / 'pom.xml'}"]
    options += [f"-Dmaven.repo.local={TARGET / 'maven'}", f"-DargLine={JVM_OPTIONS}"]
    return ["mvn", *options, *arguments]
