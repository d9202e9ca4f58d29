"""What programs depend on: commands and flags, routes and their JSON, metrics, and the names in
the client packages. `freeze` records it for a release, and the tests collect it again."""

from __future__ import annotations

import ast
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from processes import EU, US, Cluster, Json, output

# Objects whose keys are data, not members: what happened in one run.
DATA_MAPS = {
    "calls",
    "checked",
    "faults",
    "fired",
    "key_names",
    "looked",
    "statuses",
    "timings",
    "under",
}
# Present only if a message between regions happens to be in flight. test_surface.py checks
# them behind a cut link.
TRANSIENT = (".status.sentences[]", ".status.undelivered")


def shape(value: Any, path: str = "") -> set[str]:
    """The path and the type of every value in a JSON document, except those that are null."""
    if path.endswith(TRANSIENT):
        return set()
    if isinstance(value, dict):
        members = {} if path.rpartition(".")[2] in DATA_MAPS else value
        inner = (shape(it, f"{path}.{name}") for name, it in members.items())
        return {f"{path}: object"}.union(*inner)
    if isinstance(value, list):
        return {f"{path}: array"}.union(*(shape(it, f"{path}[]") for it in value))
    kinds = {bool: "boolean", int: "number", float: "number", str: "string"}
    return set() if value is None else {f"{path}: {kinds[type(value)]}"}


def fields(value: Any) -> Json:
    """The shape as an object, in which `frozen.differences` allows more entries."""
    return dict.fromkeys(sorted(shape(value)), True)


def pick(document: Json, names: str) -> Json:
    return {name: document[name] for name in names.split() if name in document}


def commands(program: Path, *command: str) -> Iterator[tuple[str, list[str]]]:
    """Each command with its flags: `--switch`, or `--flag=VALUE` once for each possible value."""
    text = output(program, *command, "-h")
    flags = []
    for option in re.split(r"\n(?= +(?:-\w, )?--)", text)[1:]:
        found = re.match(r" +(?:-\w, )?(--[\w-]+)( <|\[=)?", option)
        assert found
        listed = re.search(r"\[possible values: ([^]]*)]", " ".join(option.split()))
        values = listed[1].split(", ") if listed else ["VALUE"]
        flags += [f"{found[1]}={it}" for it in values] if found[2] else [found[1]]
    yield " ".join(command), [it for it in flags if it not in ("--help", "--version")]
    listing = "".join(re.findall(r"^(?:\w[\w ]* c|C)ommands:\n((?:  .*\n)+)", text, re.MULTILINE))
    for name in re.findall(r"^  (\S+)", listing, re.MULTILINE):
        if name != "help":
            yield from commands(program, *command, name)


def variables(program: Path) -> list[str]:
    """The environment variables that the help names."""
    texts = (output(program, command, "-h") for command in ("up", "node", "key"))
    return sorted(set(re.findall(r"\[env: (\w+)", "".join(texts))))


def session(cluster: Cluster, step: str) -> list[str]:
    """Runs one step, a command or `METHOD /path`, and returns the shape of its JSON."""
    first, *rest = step.split()
    if first.isupper():
        text = cluster.http(first, *rest)
    elif first in ("judge", "replay", "simulate"):
        text = output(cluster.program, first, *rest, "--output=json", cwd=cluster.directory)
    elif first == "read":
        text = (cluster.directory / rest[0]).read_text()
    else:
        text = cluster.command(first, *rest, "--output=json")
    return sorted(shape(json.loads(text)))


# In this order, on a new cluster that records its history.
SESSION = [
    "reset",
    "POST /reset",
    "POST /moto-api/reset",
    f"key create --origin external --material random --replicate-to {EU} --alias orders",
    "key import alias/orders --random --all-regions",
    "key rotate alias/orders",
    "key show alias/orders",
    "key wait alias/orders --state Enabled",
    "key list",
    "clock show",
    "clock advance 1h",
    "clock advance 1h --keep-sessions",
    "status",
    "GET /health",
    "GET /regions",
    "GET /replays",
    "GET /ready",
    "GET /clock",
    'POST /clock/advance {"seconds":1}',
    'POST /clock/skip {"milliseconds":1}',
    "clock skip 1s",
    "GET /convergence?timeout_ms=30000",
    "GET /members",
    f"GET /members/{EU}",
    "member list",
    "snapshot save saved.snapshot",
    "GET /_localstack/health",
    "GET /_localstack/init",
    "GET /_localstack/init/ready",
    'POST /_localstack/chaos/faults [{"service":"kms","error":{"statusCode":429,"code":"Slow"}}]',
    "GET /_localstack/chaos/faults",
    "POST /_localstack/chaos/faults []",
    'POST /_localstack/chaos/effects {"latency":0}',
    "GET /_localstack/chaos/effects",
    f'POST /chaos/faults {{"link_cut":{{"link":{{"from":"{US}","to":"{EU}"}}}}}}',
    f'POST /chaos/faults {{"link":{{"from":"{US}","to":"{EU}"}},"cut":{{}}}}',
    "GET /chaos/faults",
    "chaos list",
    "chaos heal",
    "PUT /chaos/profile/instant",
    "DELETE /chaos/faults",
    "POST /chaos/verdict",
    "verdict",
    "judge history.jsonl --report report",
    "read report/report.json",
    "simulate --seed 1 --operations 30",
    "simulate --seeds 2 --operations 30",
    "replay --list",
    "replay flapping-reads --simulate",
]


def metrics(cluster: Cluster) -> list[str]:
    """Each metric with the names of its labels, such as `meridian_raft_term{node,region}`."""
    lines = re.findall(r"^(\w+)(\{.*\})? ", cluster.http("GET", "/metrics"), re.MULTILINE)
    labels = ((name, sorted(re.findall(r'(\w+)="', text))) for name, text in lines)
    return sorted({f"{name}{{{','.join(names)}}}" for name, names in labels})


def python_names(source: str) -> Iterator[str]:
    """Public functions, classes and methods, and each parameter with its position."""
    for top in ast.parse(source).body:
        is_class = isinstance(top, ast.ClassDef)
        prefix = f"{top.name}." if is_class else ""
        for node in top.body if is_class else [top]:
            if isinstance(node, ast.FunctionDef) and not re.match(r"_[^_]", node.name):
                yield f"{prefix}{node.name}"
                for position, it in enumerate(node.args.args):
                    yield f"{prefix}{node.name}({position}: {it.arg})"
                yield from (f"{prefix}{node.name}({it.arg})" for it in node.args.kwonlyargs)
        if is_class:
            yield top.name


def go_names(source: str) -> Iterator[str]:
    """Exported functions and methods with their signatures, types, and fields of structs."""
    functions = r"^func (?:\(\w+ \*?([A-Z]\w*)\) )?([A-Z]\w*\(.*?) \{"
    for receiver, signature in re.findall(functions, source, re.M):
        yield f"{receiver}.{signature}".lstrip(".")
    yield from re.findall(r"^(?:type|const|var) ([A-Z]\w*)", source, re.M)
    for name, body in re.findall(r"^type ([A-Z]\w*) struct \{\n(.*?)^}", source, re.M | re.S):
        for field, kind in re.findall(r"^\t([A-Z]\w*) +(\S+)", body, re.M):
            yield f"{name}.{field} {kind}"


def java_names(source: str) -> Iterator[str]:
    """A public type, and its public declarations without the names of parameters."""
    top = re.search(r"^package (.*?);.*^public [^\n]*?([A-Z]\w*)", source, re.M | re.S)
    if not top:
        return
    public = re.findall(r"^ *public (?:synchronized )?([^{;=]*)", source, re.M)
    elements = re.findall(r"^  (\S+ \w+\(\)) default ", source, re.M)
    for declaration in public + elements:
        signature = re.sub(r" [a-z]\w*(?=[,)])", "", " ".join(declaration.split()))
        yield f"{top[1]}.{top[2]}: {signature.replace('( ', '(')}"


def client_names(root: Path) -> Json:
    """The public names of the client packages in a source tree."""

    def texts(pattern: str) -> list[str]:
        files = sorted(root.glob(f"clients/{pattern}"))
        return [it.read_text() for it in files if not it.name.endswith("_test.go")]

    def found(pattern: str, files: str) -> list[str]:
        return sorted({it for text in texts(files) for it in re.findall(pattern, text, re.M)})

    python = texts("python/src/meridian_kms/*.py")
    declared = r"^(?:export \w+ |  (?:readonly |static )?)(\w+)"
    return {
        "python": sorted({name for text in python for name in python_names(text)}),
        "python exports": found(r'"(\w+)"[,\]]', "python/src/meridian_kms/__init__.py"),
        "javascript": found(declared, "javascript/index.d.*ts"),
        "rust": found(r"^ *pub (?:fn|struct|enum|const|trait|type) (\w+)", "rust/src/*.rs"),
        "go": sorted({name for text in texts("go/*.go") for name in go_names(text)}),
        "go module": found(r"^module (.*)", "go/go.mod"),
        "java": sorted(
            {it for text in texts("java/src/main/**/*.java") for it in java_names(text)}
        ),
        "java artifact": found(r"^  <(?:group|artifact)Id>(.*)<", "java/pom.xml"),
    }


# A command for every kind of fault, in the forms of all releases. KEY is an imported key.
CHAOS_COMMANDS = f"""
    cut {US} {EU} --one-way --for 10m
    delay {US} {EU} 20ms
    delay {US} {EU} 20ms --distribution log-normal
    delay {US} {EU} 20ms --distribution pareto
    lose {US} {EU} 0.2
    duplicate {US} {EU} 0.5
    reorder {US} {EU} 30ms
    hold {US} {EU}
    flap {US} {EU} 4s
    bandwidth {US} {EU} 100000
    isolate {EU}/2
    crash {EU}/2
    pause {EU}/3
    replace {EU}/2
    skew {EU}/3 -90s
    freeze {EU}/3
    slow-start {EU}/3 10ms
    slow-disk {EU}/3 10ms
    fill-disk {EU}/2
    fail-flush {EU}/2
    stale {EU} 2s --probability 0.5 --property key-state
    stale {EU}/1 2s
    refuse {EU} ThrottlingException --operation Encrypt --every 2 --account 111122223333
    lose-answer {EU} --probability 0.25
    slow {EU} 30ms --key KEY
    reset {EU} --operation Sign
    stretch prepare {EU} --key KEY
    hold-material {EU} --key KEY
    expire-tokens {EU} --older-than 1h
    expire-material {US} KEY
    cut {EU}
    cut {US} {EU} --period 4s
    delay {EU} 20ms --first 3
    lose {US} {EU} --probability 0.2
    lose {EU} --every 2
    repeat {US} {EU}
    pause {US} {EU}
    skew-clock {EU}/3 -90s
    stop-clock {EU}/3
    stale {EU} 2s --part principals
    stretch {EU} prepare --key KEY
    slow-replicas {EU} 1s
    slow-rotations {EU} 1s
    expire-material {US} --key KEY
    partition {US} {EU}
    latency {US} {EU} 20ms --distribution log-normal --deviation 5ms --max 1s
    drop {EU} --first 1
    refuse {EU} SlowDown --status-code 429
    hang {EU} --operation Sign
    delay-response {EU} 20ms
    short-pages {EU}
    disconnect {EU} --operation Sign
    refuse {EU} Throttling --service sts
"""


def imported_key(cluster: Cluster) -> str:
    flags = ("--origin=external", "--material=random", "--output=json")
    found = re.search(r"[0-9a-f-]{36}", cluster.command("key", "create", *flags))
    assert found
    return found[0]


def inject(cluster: Cluster, command: str) -> Json:
    """Runs a `chaos` command, ends its fault, and returns the JSON that it printed."""
    key = imported_key(cluster) if "KEY" in command else "KEY"
    printed = cluster.command("chaos", *command.replace("KEY", key).split(), "--output=json")
    cluster.http("DELETE", "/chaos/faults")
    fault = json.loads(printed.replace(key, "KEY"))
    del fault["id"]
    return fault
