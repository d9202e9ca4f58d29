"""Finds the lines of the project that lead to a request."""

from __future__ import annotations

import functools
import os
import sys
import threading
from collections.abc import Hashable
from types import FrameType
from typing import NamedTuple, NewType
from weakref import WeakKeyDictionary

import meridian_events as events

FRAMES_MAX = 32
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


def is_test_file(file: str) -> bool:
    return file in events.test_files or os.path.basename(file) == "conftest.py"


FrameId = NewType("FrameId", int)


def frame_id(frame: FrameType) -> FrameId:
    """A reference to the frame itself would keep its variables alive."""
    return FrameId(id(frame) << 64 | id(frame.f_code))


class Frame(NamedTuple):
    file: str
    line: int
    function: str
    in_test: bool
    id: FrameId
    # The frames of libraries through which it called the next frame of the project.
    callees: list[FrameId]


class Origin(NamedTuple):
    """The code that started a task or a thread."""

    scope: object
    frames: list[Frame]

    @staticmethod
    def here() -> Origin:
        return Origin(events.scope, project_frames())


origins: WeakKeyDictionary[object, Origin] = WeakKeyDictionary()


def started_by(worker: object) -> list[Frame]:
    origin = origins.get(worker) if worker is not None and isinstance(worker, Hashable) else None
    # A server that a fixture or an earlier test has started now works for other callers.
    return origin.frames if origin and origin.scope is events.scope else []


def project_frames() -> list[Frame]:
    """Innermost first, and continued with those that started this task or thread."""
    frames: list[Frame] = []
    callees: list[FrameId] = []
    frame: FrameType | None = sys._getframe()
    while frame is not None:
        code, package = frame.f_code, frame.f_globals.get("__package__")
        if package == "pluggy":
            return limited(frames)
        if package == "asyncio" and code.co_name == "_run_once":
            if outer := started_by(sys.modules["asyncio"].current_task(frame.f_locals["self"])):
                return limited(frames + outer)
        elif file := project_file(code.co_filename):
            # Python 3.11 has the names of the enclosing class and functions.
            function = getattr(code, "co_qualname", code.co_name).split(".<locals>")[0]
            place = (file, frame.f_lineno or 0, function, is_test_file(file))
            frames.append(Frame(*place, frame_id(frame), callees if frames else []))
            callees = []
        elif package not in ("_pytest", "unittest", "asyncio", "meridian_clock"):
            callees.append(frame_id(frame))
        frame = frame.f_back
    return limited(frames + started_by(threading.current_thread()))


def limited(frames: list[Frame]) -> list[Frame]:
    """Leaves out the middle of a deep stack, which keeps the test and the function it called."""
    return frames if len(frames) <= FRAMES_MAX else frames[: FRAMES_MAX - 4] + frames[-4:]


def project_stack() -> list[dict[str, object]]:
    """The `stack` of a `call` event."""
    return [
        {"file": it.file, "line": it.line, "function": it.function, "in_test": it.in_test}
        for it in project_frames()
    ]
