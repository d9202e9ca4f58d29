"""Observes what the application returns to the test, from a call in which a request failed."""

from __future__ import annotations

import itertools
import sys
from opcode import opname
from types import FrameType

import meridian_events as events
from meridian_stack import FrameId, frame_id, project_frames
from meridian_values import classify

# inspect's CO_GENERATOR with CO_ASYNC_GENERATOR, and CO_COROUTINE. It is slow to import.
GENERATOR, COROUTINE = 0x220, 0x80


class Call:
    """A call from the test into the application."""

    def __init__(self, frames: set[FrameId], error_texts: set[str], is_injected: bool) -> None:
        # The application's outermost frame, and those of libraries between it and the test, such
        # as a decorator or a web framework. The last one to return has the result.
        self.frames = frames
        self.error_texts = error_texts
        self.is_injected = is_injected
        self.returned: str | None = None

    def leave(self, frame: FrameType, value: object) -> None:
        code = frame.f_code
        # The profiler gets the same event for a return, an exception and an await.
        has_returned = opname[code.co_code[frame.f_lasti]].startswith("RETURN_")
        if has_returned or not code.co_flags & COROUTINE:
            self.frames.discard(frame_id(frame))
        if code.co_flags & GENERATOR:
            self.returned = None
        elif not has_returned:
            self.returned = "raised" if value is None else None
        elif code.co_name == "__init__":
            self.returned = "other"
        else:
            self.returned = classify(value, self.error_texts)


call: Call | None = None


def request_failed(error_texts: list[str | None], is_injected: bool) -> None:
    """Takes the error's code and message. A stale read's error is not known to be injected."""
    global call  # noqa: PLW0603  All threads work for the one running test.
    if not events.scope:
        return
    texts = call.error_texts if call else set()
    texts.update(filter(None, error_texts))
    if call and not is_injected and (call.is_injected or events.scope.get("phase") == "teardown"):
        return
    # The innermost frames may be the test's too, if it gives the application a wrapped client.
    stack = itertools.dropwhile(lambda it: it.in_test, project_frames())
    frames: set[FrameId] = set()
    for frame in stack:
        if frame.in_test:
            frames.update(frame.callees)
            break
        frames = {frame.id}
    call = Call(frames, texts, is_injected)
    observe_this_thread()


def observe_this_thread() -> None:
    if call and call.frames and sys.getprofile() is None:
        sys.setprofile(profile)


def profile(frame: FrameType, event: str, value: object) -> None:
    if event != "return":
        return
    observed = call
    if not observed or not observed.frames:
        sys.setprofile(None)
    elif frame_id(frame) in observed.frames:
        observed.leave(frame, value)


def take() -> str | None:
    """Ends the observation, and gives the `returned` of an `end` event."""
    global call
    observed, call = call, None
    return observed.returned if observed else None
