"""Finds the lines of the project that lead to a request."""

from __future__ import annotations

import functools
import os
import sys
from types import FrameType

import meridian_events as events

FRAMES_MAX = 5
STANDARD_LIBRARY = os.path.dirname(os.__file__) + os.sep
SCRIPTS = os.path.join(sys.prefix, "bin") + os.sep
PLUGINS = os.path.dirname(os.path.abspath(__file__)) + os.sep


@functools.lru_cache(maxsize=None)  # noqa: UP033  functools.cache needs Python 3.9.
def project_file(filename: str) -> str | None:
    """The source file in the project, or None for a file of Python or of a dependency."""
    if filename.startswith("<"):
        return None
    path = os.path.abspath(filename)
    for folder in ("/site-packages/", "/dist-packages/", SCRIPTS):
        _, is_installed, module = path.rpartition(folder)
        if is_installed:
            # tox and `pip install .` test an installed copy of the project.
            sources = (os.path.join(events.ROOT, it, module) for it in ("", "src"))
            return next((it for it in sources if os.path.isfile(it)), None)
    if path.startswith((STANDARD_LIBRARY, PLUGINS)):
        return None
    return os.path.realpath(path)


def project_stack(frame: FrameType | None) -> list[dict[str, object]]:
    stack: list[dict[str, object]] = []
    while frame is not None and len(stack) < FRAMES_MAX:
        if frame.f_globals.get("__package__") in ("_pytest", "pluggy"):
            break
        file = project_file(frame.f_code.co_filename)
        if file is not None:
            in_test = file in events.test_files or os.path.basename(file) == "conftest.py"
            # Python 3.11 has the names of the enclosing class and functions.
            name = getattr(frame.f_code, "co_qualname", frame.f_code.co_name)
            function = name.split(".<locals>")[0]
            line = frame.f_lineno or 0
            stack.append({"file": file, "line": line, "function": function, "in_test": in_test})
        frame = frame.f_back
    return stack
