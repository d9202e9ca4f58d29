"""Finds the files that tests/lint checks, and checks the list of exempt files."""

from __future__ import annotations

import hashlib
import re
import subprocess
from pathlib import Path

from install import ROOT

EXEMPT_LIST = "tests/tooling/lint-exempt.txt"
# Of all paths in the list, with the removed ones. This value never changes, so it detects an
# added path without any git history.
PATHS_SHA256 = "49704f26aa2ddba5fc9fa499db06d64f23a8da65bef6ff0ca9cbe2042ca49b52"
REMOVED = "removed: "

SUFFIXES = {
    ".go": "go",
    ".py": "python",
    ".js": "javascript",
    ".mjs": "javascript",
    ".cjs": "javascript",
    ".sh": "shell",
}
INTERPRETERS = {b"python": "python", b"node": "javascript", b"bash": "shell", b"sh": "shell"}


def language_of(path: Path) -> str | None:
    """The language of a file, by its suffix or else its shebang line."""
    if path.suffix:
        return SUFFIXES.get(path.suffix)
    with path.open("rb") as file:
        shebang = re.match(rb"#!.*\b(python|node|bash|sh)[\d.]*\b", file.readline(200))
    return INTERPRETERS[shebang[1]] if shebang else None


def new_files(language: str) -> list[str]:
    """The files of a language that are not exempt, with those not yet added to git."""
    listed = _git("ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0")
    paths = sorted(set(listed) - _exempt((ROOT / EXEMPT_LIST).read_text()))
    return [it for it in paths if (ROOT / it).is_file() and language_of(ROOT / it) == language]


def is_source(path: str) -> bool:
    """Whether a file is type-checked: all but tests. The test scripts count as source."""
    if path in ("tests/run", "tests/lint") or path.startswith("tests/tooling/"):
        return True
    return not {"test", "tests"} & set(Path(path).parent.parts)


def exempt_list_errors() -> list[str]:
    text = (ROOT / EXEMPT_LIST).read_text()
    exempt = _exempt(text)
    errors = [
        f"{path} no longer exists: put '{REMOVED}' before it"
        for path in sorted(exempt)
        if not (ROOT / path).is_file()
    ]
    paths = "\n".join(line.removeprefix(REMOVED) for line in _entries(text))
    if hashlib.sha256(paths.encode()).hexdigest() != PATHS_SHA256:
        errors.append(f"a line was added, changed or deleted: only put '{REMOVED}' before a path")
    for commit in _git("log", "--format=%h", "--diff-filter=AM", "--", EXEMPT_LIST).split():
        earlier = _exempt(_git("show", f"{commit}:{EXEMPT_LIST}"))
        errors += [f"{path} was not exempt in {commit}" for path in sorted(exempt - earlier)]
    return errors


def _entries(text: str) -> list[str]:
    return [line for line in text.splitlines() if line and not line.startswith("#")]


def _exempt(text: str) -> set[str]:
    return {line for line in _entries(text) if not line.startswith(REMOVED)}


def _git(*arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], cwd=ROOT, text=True)
