"""Tracks the application's threads, and reports their sleeps and their waits for each other."""

from __future__ import annotations

import _thread
import sys
import time
from _thread import allocate_lock, start_new_thread
from contextlib import contextmanager

from . import activity
from .activity import NO_IO, OTHER_IO, current
from .patching import caller, package_of, require, wrap
from .process import ThreadState, Wait, local, process

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from typing import Any

RUNNER_PACKAGES = ("execnet", "pytest_rerunfailures", "pytest_timeout")


def is_duration(seconds: object) -> bool:
    """Any other value is left to the original function, which returns or raises at once."""
    return isinstance(seconds, (int, float)) and 0 < seconds <= _thread.TIMEOUT_MAX


def block(seconds: float | None, is_over: Callable[[], object], waits: list[Wait]) -> None:
    """Whoever makes `is_over` true wakes the `waits`. With a timeout, the caller may be polling."""
    awaited = NO_IO if seconds is None or local.streams else activity.start_timed_wait()
    wait = Wait(seconds, is_over)
    wait.requests = [awaited.request] if awaited.request else []
    waits.append(wait)
    try:
        if awaited is OTHER_IO:
            with process.running():
                wait.block()
        else:
            wait.block()
    finally:
        waits.remove(wait)


def wake(waits: list[Wait]) -> None:
    for wait in waits.copy():
        wait.wake()


class StartedThread(ThreadState):
    def __init__(self) -> None:
        self.has_ended = False
        self.joins: list[Wait] = []
        self.last_activity = NO_IO

    @contextmanager
    def starting(self) -> Iterator[None]:
        """The thread counts as running before it is first scheduled."""
        process.threads.add(self)
        try:
            yield
        except Exception:
            process.threads.discard(self)
            self.has_ended = True
            raise

    def run(self, function: Any, /, *arguments: Any, **options: Any) -> None:
        local.thread = self
        try:
            process.report()
            function(*arguments, **options)
        finally:
            self.last_activity, self.has_ended = current.activity, True
            wake(self.joins)
            process.threads.discard(self)
            process.report()


class ConditionWaiter:
    """The lock on which `Condition.wait` blocks, and so events, semaphores, queues and futures."""

    def __init__(self) -> None:
        self.is_free = True
        self.waits: list[Wait] = []

    def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:
        if blocking and not self.is_free:
            block(timeout, lambda: self.is_free, self.waits)
        was_free, self.is_free = self.is_free, False
        return was_free

    def release(self) -> None:
        self.is_free = True
        wake(self.waits)


def is_application_thread(target: object) -> bool:
    """gRPC's threads block in native code. The patches for gRPC report its calls instead."""
    starter = caller(outside=("meridian_concurrency",))
    return (
        process.is_enabled
        and package_of(starter) not in RUNNER_PACKAGES
        and starter.f_code.co_name != "_run_channel_spin_thread"
        and getattr(target, "__name__", None) != "_poll_wrapper"
    )


def install() -> None:
    @wrap(time, "sleep")
    def sleep(original: Any, seconds: float) -> None:
        # subprocess polls within a wait that is already reported.
        if is_duration(seconds) and process.can_skip() and package_of(caller()) != "subprocess":
            block(seconds, lambda: False, [])
        else:
            original(seconds)

    @wrap(_thread, "start_new_thread")
    def start(original: Any, function: Any, arguments: Any, *options: Any) -> Any:
        if not is_application_thread(function):
            return original(function, arguments, *options)
        state = StartedThread()
        with state.starting():
            return original(state.run, (function, *arguments), *options)


def state_of(thread: object) -> StartedThread | None:
    return vars(thread).get("_meridian_state")


def patch_threading(module: Any) -> None:
    def allocate() -> object:
        is_waiter = sys._getframe(1).f_code.co_name == "wait" and process.can_skip()
        return ConditionWaiter() if is_waiter else allocate_lock()

    require(module, "_allocate_lock", "_time")
    module._allocate_lock = allocate
    module._start_new_thread = start_new_thread
    module._time = time.monotonic

    @wrap(module.Thread, "start")
    def start(original: Any, self: Any) -> Any:
        if state_of(self) or not is_application_thread(getattr(self, "_target", None)):
            with process.running():
                return original(self)
        # Its next wait is for the new thread, and not for the I/O that prepared it.
        if current.activity is OTHER_IO:
            current.activity = NO_IO
        state = self._meridian_state = StartedThread()
        with state.starting():
            return original(self)

    @wrap(module.Thread, "_bootstrap_inner")
    def run(original: Any, self: Any) -> Any:
        state = state_of(self)
        return state.run(original, self) if state else original(self)

    @wrap(module.Thread, "join")
    def join(original: Any, self: Any, timeout: float | None = None) -> None:
        state = state_of(self)
        if state and state in process.threads and state is not local.thread and process.can_skip():
            wait = Wait(timeout, lambda: state.has_ended)
            state.joins.append(wait)
            wait.block()
            state.joins.remove(wait)
            timeout = None if state.has_ended else 0
        original(self, timeout)
        if state:
            activity.record(state.last_activity)

    @wrap(module, "_shutdown")
    def join_all(original: Any) -> None:
        states = [state_of(it) for it in module.enumerate() if not it.daemon]
        with Wait(None, lambda: all(it.has_ended for it in states if it)):
            original()


def disable_for_greenlets(module: Any) -> None:
    """To block one greenlet on a real lock would block them all."""
    process.use_real_time("waits", f"{module.__package__} replaces its threads with greenlets")
