"""A program for each package in clients/, through which a test calls the package's helpers.

It reads one call per line, such as `{"call": "crash", "region": "eu-west-1"}`, and prints a line
with `value`, or with the package's `error`. It exits at an unknown call, and at the end of its
input. The functions in FIXTURES build a program, and return its command."""

import json
import os
import subprocess
import sys
from pathlib import Path

import maven
from programs import program

PROGRAMS = Path(__file__).resolve().with_name("fixture_programs")
PACKAGES = PROGRAMS.parents[2] / "clients"


def build(package, *command):
    finished = subprocess.run(command, cwd=PACKAGES / package, capture_output=True, text=True)
    assert finished.returncode == 0, finished.stdout + finished.stderr
    return finished.stdout


def python(_directory):
    path = f"PYTHONPATH={PACKAGES / 'python/src'}"
    return ["env", path, sys.executable, PROGRAMS / "driver.py"]


def javascript(_directory):
    return [program("node"), PROGRAMS / "driver.mjs"]


def go(directory):
    built = directory / "driver"
    build("go", program("go"), "test", "-c", "-o", built, PROGRAMS / "driver_test.go")
    return [built]


def java(directory):
    program("mvn")
    jars = directory / "classpath"
    plugin = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1"
    goal = (f"{plugin}:build-classpath", f"-Dmdep.outputFile={jars}")
    build("java", *maven.command(PACKAGES / "java", *goal))
    classpath = f"--class-path={directory}{os.pathsep}{jars.read_text()}"
    sources = ("--source-path=src/main/java", PROGRAMS / "Driver.java")
    build("java", "javac", classpath, "-d", directory, *sources)
    return ["java", *maven.JVM_OPTIONS.split(), classpath, "Driver"]


def rust(_directory):
    # With the features of the whole workspace, `cargo test` has built it already.
    flags = ("--locked", "--workspace", "--example=driver", "--message-format=json")
    lines = build("rust", "cargo", "build", *flags).splitlines()
    built = (json.loads(it).get("executable") or "" for it in lines)
    [example] = (it for it in built if it.endswith("examples/driver"))
    return [example]


FIXTURES = {it.__name__: it for it in (python, javascript, go, java, rust)}


def send(process, call):
    print(json.dumps(call), file=process.stdin, flush=True)
    line = process.stdout.readline()
    assert line.startswith("{"), f"the program exited at {call}: {line}"
    return json.loads(line)
