"""Both classifiers of returned values, on value_cases.py."""

import json
import runpy
import subprocess
from enum import Enum
from types import SimpleNamespace

import install
from programs import program
from value_cases import CASES, ERROR_TEXT

PLUGINS = install.ROOT / "crates/meridian-harness/plugins"
CLASSIFY_IN_NODE = """
const [, file, errorText, ...sources] = process.argv;
const instance = (members) => Object.assign(new (class {})(), members);
JSON.stringify(sources.map((it) => require(file).classify(eval(`(${it})`), [errorText])));
"""


def expected_in(language: str) -> dict[str, str]:
    index = ("python", "node").index(language)
    cases = ((it, kind) for kind, values in CASES.items() for it in values)
    return {it if isinstance(it, str) else it[index]: kind for it, kind in cases}


def test_python() -> None:
    expected = expected_in("python")
    classify = runpy.run_path(str(PLUGINS / "python/meridian_values.py"))["classify"]
    names = {"null": None, "true": True, "false": False, "Enum": Enum}
    names["instance"] = lambda members: SimpleNamespace(**members)
    assert {it: classify(eval(it, names), {ERROR_TEXT}) for it in expected} == expected


def test_node() -> None:
    expected = expected_in("node")
    command = [program("node"), "--print", CLASSIFY_IN_NODE, PLUGINS / "node/values.cjs"]
    printed = subprocess.check_output([*command, ERROR_TEXT, *expected], timeout=60)
    assert dict(zip(expected, json.loads(printed), strict=True)) == expected
