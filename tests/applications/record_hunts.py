"""Adds recorded runs to crates/meridian-hunt/recorded, which the quick suite judges again.

    export MERIDIAN_HUNT_RECORD=$(mktemp -d)
    tests/run --all --pytest tests/applications -k hunt
    python tests/applications/record_hunts.py $MERIDIAN_HUNT_RECORD [NAME]

It keeps the smallest run for each language, kind of fault and verdict that has no case yet. NAME
goes before the file names, for a case of its own. If a verdict is wrong, correct its `expected`.
"""

import json
import re
import sys
from pathlib import Path
from typing import Any

RECORDED = Path(__file__).resolve().parents[2] / "crates/meridian-hunt/recorded"
LANGUAGES = {".py": "python", ".go": "go", ".java": "java"}
DIRECTORIES = re.compile(r"(?<![\w./:<-])(?:file://)?(?:\.\./)*(?:\.\.)?(?:/[\w.@+-]+)+/(?=[\w.-])")
BYTES_MAX = 40_000


def name_of(case: dict[str, Any]) -> str:
    requests, expected = case["with_faults"]["trace"]["requests"], case["expected"]
    suffixes = [Path(frame["file"]).suffix for it in requests for frame in it["stack"]]
    language = LANGUAGES.get(suffixes[0], "node") if suffixes else "no-plugin"
    parts = [language, case["kind"], expected["verdict"], expected.get("severity")]
    return ".".join(filter(None, [*parts, expected.get("is_direct") and "direct"]))


def without_directories(value: Any) -> Any:
    """A path outside the project stays absolute, because the ID of a finding depends on that."""
    if isinstance(value, dict):
        return {name: without_directories(it) for name, it in value.items()}
    if isinstance(value, list):
        return [without_directories(it) for it in value]
    return DIRECTORIES.sub("/", value) if isinstance(value, str) else value


def cleaned(case: dict[str, Any]) -> str:
    for run in case["without_faults"], case["with_faults"]:
        outcomes = [it["outcome"] for it in run["trace"]["tests"].values()]
        # The output stands in for the error only if no test has reported one.
        if run["exit_code"] == 0 or any(isinstance(it, dict) for it in outcomes):
            run["output"] = ""
    return json.dumps(without_directories(case), separators=(",", ":")) + "\n"


def main(directory: str, *prefix: str) -> None:
    for file in sorted(Path(directory).iterdir(), key=lambda it: it.stat().st_size):
        case = json.loads(file.read_text())
        target = RECORDED / ".".join([*prefix, name_of(case), "json"])
        if not target.exists() and len(text := cleaned(case)) <= BYTES_MAX:
            target.write_text(text)
            print(target.name)


if __name__ == "__main__":
    main(*sys.argv[1:])
