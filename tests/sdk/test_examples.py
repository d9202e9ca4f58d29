"""Every example in README.md, docs/ and the replays' pages runs as its page shows it.

The blocks of a page run from top to bottom in a directory of their own:

- indented lines are commands; a variable or function lasts until the end of the page
- a `python` or `javascript` block is a program
- a `yaml` block is a file, which its first line names
- a `text` block is part of what the block before it prints
- a `json` block has a fault on each line
- a `mermaid` block is a diagram, and is ignored

The generated reference pages also show usage lines and fragments, which are ignored: see
`is_illustration`.

A page begins with a cluster of its own, unless it only simulates or starts one first.
`meridian up` starts another one in its place.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster import Cluster, binary
from node_processes import ReservedPorts
from programs import node_modules, program
from page_examples import PAGE_S, ROOT, examples

PAGES = [
    ROOT / "README.md",
    *sorted((ROOT / "docs").rglob("*.md")),
    *sorted((ROOT / "deploy" / "scenarios").glob("*.md")),
]
# The Python package, as if it was installed.
PACKAGE = str(ROOT / "clients" / "python" / "src")

# Files and interpreters of programs.
PROGRAMS = {"python": ("example.py", "python"), "javascript": ("example.mjs", "node")}

# Commands of pages that the test replaces or leaves out, and why.
INSTEAD = {
    "cargo run -- up": ("meridian up", "it compiles for minutes"),
    "cargo test": ("", ".ci/run runs it"),
    **dict.fromkeys(
        (
            "cargo install --locked --path crates/meridian",
            'cargo install --locked --git "$REPOSITORY" meridian',
            'pip install "git+$REPOSITORY#subdirectory=clients/python"',
            "deploy/packages/build",
            'pip install "$PACKAGES"/meridian_kms-*.whl',
            'uvx --from "$PACKAGES"/meridian_kms-*.whl meridian --version',
            'npm install --save-dev "$PACKAGES"/meridian-kms-*.tgz',
            'tar -xzf "$PACKAGES"/meridian-*.tar.gz',
            'deploy/install "$RELEASE"',
        ),
        ("", "tests/packages runs it"),
    ),
    "cargo run --profile dist -p meridian-bench": ("", "it measures for minutes"),
    "cargo run --profile dist -p meridian-judge --example linearizability": ("", "it measures for minutes"),
    "meridian hunt -- pytest tests/": ("", "the next example hunts"),
    "deploy/local/cluster start": ("", "tests/tests/it/local.rs runs it, on free ports"),
    "deploy/local/cluster status": ("", "tests/tests/it/local.rs runs it, on free ports"),
    "deploy/local/cluster stop": ("", "tests/tests/it/local.rs runs it, on free ports"),
    "grpcurl -plaintext -H 'x-meridian-region: eu-west-1' -d '{}' \\\n"
    "    127.0.0.1:4599 meridian.v1.KeyManagement/ListKeys": (
        "",
        "test_grpcurl.py makes such calls",
    ),
    """grpcurl -plaintext -d '{"fault": {"calls": {"region": "eu-west-1"}, """
    """"break_stream": {"after": 1}, "first": 1}}' \\\n"""
    "    127.0.0.1:4599 meridian.v1.Chaos/AddFault": ("", "test_grpcurl.py runs it"),
}

# Commands that start this test or the linters are left out, too.
GATE = re.compile(r"^(\w+=\S+ )*(tests/run|tests/lint|\.ci/run)\b.*$", re.M)

# Commands that must exit with 1, as their pages say.
FAILING = (
    "meridian hunt -- python example.py",
    "meridian test --profile instant,aws-typical -- python example.py",
    "meridian test --scenario late-alias.yaml -- python example.py",
)

# The quick run replaces the slow commands of these pages. --all also runs them as written.
FASTER = {
    "README.md": {"meridian hunt --": "meridian hunt --only replication-lag --"},
    "docs/guide/hunt.md": {
        "meridian hunt -- ": "meridian hunt --only stale-read -- ",
        "meridian hunt --baseline": "meridian hunt --only stale-read --baseline",
    },
    "docs/contributing/verify.md": {"--seeds 1000 ": "--seeds 20 ", "meridian simulate --every-order": ""},
}

# Only --all runs these pages, which start the AWS CLI many times.
SLOW = ("docs/guide/import-and-rotate.md", "docs/guide/failover.md")

# The page's own commands start and stop such a cluster.
DETACH = "meridian up --detach"

SAVE_VARIABLES = "{ export -p; declare -f; } > variables"


class Terminal(Cluster):
    """Where somebody types what a page says."""

    def __init__(self, directory: Path) -> None:
        super().__init__(directory, (), nodes_per_region=0)
        self.directory = directory
        for folder in ("deploy", "examples", "proto"):
            (directory / folder).symlink_to(ROOT / folder)
        (directory / "meridian").symlink_to(binary())
        self.ports = ReservedPorts()
        self.service_port = self.ports.reserve()
        (directory / "variables").write_text(f"PORT={self.service_port}\n")
        self.replacements: dict[str, str] = {}
        self.has_detached = False

    def flags_of_up(self) -> list[str]:
        return list(self.flags)

    def up(self, flags: str) -> None:
        """Starts a cluster instead of the last one, and sets the variables that it prints."""
        self.stop()
        self.flags = tuple(shlex.split(flags))
        self.start()
        exports = re.findall(r"^export .*\n", self.printed.decode(), re.M)
        with (self.directory / "variables").open("a") as variables:
            variables.writelines(exports)

    def type(self, commands: str) -> str:
        """Runs commands; what they print."""
        for command, (instead, _) in INSTEAD.items():
            commands = f"\n{commands}".replace(f"\n{command}\n", f"\n{instead}\n")
        for command in FAILING:
            checked = f"status=0; {command} || status=$?; test $status = 1"
            commands = commands.replace(f"\n{command}\n", f"\n{checked}\n")
        for slow, fast in self.replacements.items():
            commands = commands.replace(slow, fast)
        commands = GATE.sub("", commands)
        self.has_detached |= DETACH in commands
        commands = commands.replace(DETACH, f"{DETACH} --listen 127.0.0.1:0")
        before, *clusters = re.split(r"^meridian up(?! --detach)", commands, flags=re.M)
        printed = self._run(before)
        for cluster in clusters:
            flags, _, after = cluster.partition("\n")
            self.up(flags)
            printed += self._run(after)
        return printed

    def run_program(self, language: str, text: str) -> str:
        """Saves a program and runs it; what it prints."""
        name, interpreter = PROGRAMS[language]
        if language == "javascript":
            self.link_node_modules()
        (self.directory / name).write_text(self.here(text))
        return self.type(f"{interpreter} {name}")

    def link_node_modules(self) -> None:
        link = self.directory / "node_modules"
        if not link.exists():
            link.symlink_to(node_modules())

    def here(self, text: str) -> str:
        """The text with the cluster's own address for the usual one."""
        text = text.replace("127.0.0.1:8000", f"127.0.0.1:{self.service_port}")
        return text.replace("127.0.0.1:4599", self.address)

    def _run(self, commands: str) -> str:
        script = f"set -eauo pipefail\n. ./variables\n{self.here(commands)}\n{SAVE_VARIABLES}"
        # With its own state directory, `meridian down --all` stops only this page's clusters.
        own = {"PYTHONPATH": PACKAGE, "XDG_STATE_HOME": str(self.directory / "state")}
        finished = subprocess.run(
            ["bash", "-c", script],
            cwd=self.directory,
            env=os.environ | own | {"AWS_PAGER": ""},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=PAGE_S,
        )
        assert finished.returncode == 0, f"{commands}\n{finished.stdout}"
        return finished.stdout


@pytest.fixture
def terminal(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Terminal]:
    # The init scripts of `meridian up` need the AWS CLI, too.
    monkeypatch.setenv("PATH", f"{tmp_path}:{Path(sys.executable).parent}", prepend=os.pathsep)
    terminal = Terminal(tmp_path)
    try:
        yield terminal
    finally:
        terminal.stop()
        terminal.ports.close()
        if terminal.has_detached:
            terminal.type("unset MERIDIAN_ENDPOINT; meridian down --all")


def lines(text: str) -> list[str]:
    """Its lines, without the IDs of key materials and a service's figures, which differ in every run."""
    text = re.sub(r"^  (\d+) of \1 (?=probes|ciphertexts)|(?<=in at most )[\d.]+", "N", text, flags=re.M)
    return re.sub(r"\b[0-9a-f]{12}\b", "ID", text).splitlines()


@pytest.mark.parametrize(
    "page",
    [
        pytest.param(name, marks=pytest.mark.slow if name in SLOW else ())
        for name in (str(page.relative_to(ROOT)) for page in PAGES if examples(page))
    ],
)
def test_the_examples_of_a_page_work(page, terminal):
    terminal.replacements = FASTER.get(page, {})
    run_examples(page, terminal)


@pytest.mark.slow
@pytest.mark.serial
@pytest.mark.parametrize("page", FASTER)
def test_slow_examples_work_as_written(page, terminal):
    run_examples(page, terminal)


def run_examples(page: str, terminal: Terminal) -> None:
    shown = examples(ROOT / page)
    for _, text in shown:
        for name in re.findall(r"^(buf|curl|openssl) ", text, re.M):
            program(name)
            if name == "buf":
                terminal.link_node_modules()
    steps = [text for language, text in shown if language != "yaml"]
    only_simulates = all(re.fullmatch(r"meridian .* --simulate\s*", text) for text in steps)
    if not only_simulates and not steps[0].startswith("meridian up"):
        terminal.up("--ephemeral")
    for language, text in shown:
        if language == "yaml":
            name = text.partition("\n")[0].removeprefix("# ")
            (terminal.directory / name).write_text(terminal.here(text))
    printed = ""
    for language, text in shown:
        match language:
            case "":
                printed = terminal.type(text)
            case "python" | "javascript":
                printed = terminal.run_program(language, text)
            case "json":
                for line in text.splitlines():
                    status, answer = terminal.http("POST", "/chaos/faults", json.loads(line))
                    # There are no keys, and one fault is about their material.
                    assert status == 200 or b"no such imported material" in answer, answer
                terminal.heal()
            case "text":
                rest = iter(lines(printed))
                assert all(line in rest for line in lines(text)), printed
            case _:
                assert language == "yaml", f"what to do with {language} is not known here"


def test_the_grpc_clients_work_where_signatures_are_verified(terminal):
    guide = ROOT / "docs" / "guide"
    [seed] = [text for language, text in examples(guide / "authorization.md") if language == "yaml"]
    (terminal.directory / "seed.yaml").write_text(seed)
    terminal.up("--ephemeral --seed seed.yaml")
    terminal.type("export AWS_ACCESS_KEY_ID=AKIAANN AWS_SECRET_ACCESS_KEY=ann-secret")
    signed = [it for it in examples(guide / "grpc.md") if re.search("Sig(nature)?V4", it[1])]
    assert [language for language, _ in signed] == ["python", "javascript"]
    for language, text in signed:
        assert terminal.run_program(language, text) == "hello\nNotFoundException\n"


def test_every_exception_is_still_on_a_page():
    everything = "".join(f"\n{text}" for page in PAGES for _, text in examples(page))
    assert [it for it in (*INSTEAD, *FAILING) if f"\n{it}\n" not in everything] == []
    for page, replacements in FASTER.items():
        assert [it for it in replacements if it not in (ROOT / page).read_text()] == [], page
