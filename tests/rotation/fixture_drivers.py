"""The packages in clients/ as clients of the matrix. Their one key helper creates the key.

Each has a small program that gets a cluster, prints `ready`, waits for its standard input to close,
calls the helper, and prints the key ID. The functions here build it, and return its command."""

import json
import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import maven
from drivers import Driver
from programs import program

PROGRAMS = Path(__file__).resolve().with_name("fixture_programs")
PACKAGES = PROGRAMS.parents[2] / "clients"


def build(package, *command):
    finished = subprocess.run(command, cwd=PACKAGES / package, capture_output=True, text=True)
    assert finished.returncode == 0, finished.stdout + finished.stderr
    return finished.stdout


def python(_directory):
    path = f"PYTHONPATH={PACKAGES / 'python/src'}"
    return ["env", path, sys.executable, PROGRAMS / "create_key.py"]


def javascript(_directory):
    return [program("node"), PROGRAMS / "create_key.mjs"]


def go(directory):
    built = directory / "create_key"
    build("go", program("go"), "test", "-c", "-o", built, PROGRAMS / "create_key_test.go")
    return [built]


def java(directory):
    program("mvn")
    jars = directory / "classpath"
    plugin = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1"
    goal = (f"{plugin}:build-classpath", f"-Dmdep.outputFile={jars}")
    build("java", *maven.command(PACKAGES / "java", *goal))
    classpath = f"--class-path={directory}{os.pathsep}{jars.read_text()}"
    sources = ("--source-path=src/main/java", PROGRAMS / "CreateKey.java")
    build("java", "javac", classpath, "-d", directory, *sources)
    return ["java", *maven.JVM_OPTIONS.split(), classpath, "CreateKey"]


def rust(_directory):
    # With the features of the whole workspace, tests/run has built it already.
    flags = ("--locked", "--workspace", "--example=create_key", "--message-format=json")
    lines = build("rust", "cargo", "build", *flags).splitlines()
    built = (json.loads(it).get("executable") or "" for it in lines)
    [example] = (it for it in built if it.endswith("examples/create_key"))
    return [example]


FIXTURES = {it.__name__: it for it in (python, javascript, go, java, rust)}


class Fixture(Driver):
    steps = ("create", "replicate", "import")
    has_single_steps = False

    def __init__(self, command, *arguments):
        self.command = command
        super().__init__(*arguments)

    def start(self):
        pipes = {"stdin": subprocess.PIPE, "stderr": subprocess.PIPE}
        self.process = self.spawn(*self.command, **pipes, start_new_session=True)
        self.cleanup.callback(self.stop)
        assert self.process.stdout.readline() == "ready\n", self.process.communicate()

    def stop(self):
        """Also stops the `meridian` command that the helper runs."""
        if self.process.poll() is None:
            with suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)

    def create_everywhere(self):
        output, errors = self.process.communicate()
        assert self.process.returncode == 0, output + errors
        return output.split()[0]
