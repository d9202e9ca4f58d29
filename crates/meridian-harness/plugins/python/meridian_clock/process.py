"""Combines the waits of all threads into the state that the harness gets."""

from __future__ import annotations

import os
import sys
from _thread import RLock, _local
from contextlib import contextmanager
from time import CLOCK_MONOTONIC, clock_gettime
from time import time as real_time

from .connection import Connection, Wakeup

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

# Nothing announces the exit of a child that no thread waits for, so waiting threads poll for it.
CHILD_POLL_S = 0.05


class Wait:
    """While a thread is in this context, it counts as waiting."""

    def __init__(self, seconds: float | None, is_over: Callable[[], object] = bool) -> None:
        self.deadline = self.until_ms = None
        if seconds is not None and seconds != float("inf"):
            self.deadline = process.monotonic() + seconds
            self.until_ms = int((real_time() + seconds) * 1000) + 1 + process.skipped_ms
        # True as soon as another thread has ended the wait, although this one has not resumed yet.
        # Otherwise both would seem idle during a hand-off.
        self.is_over = is_over
        self.wakeup = Wakeup()
        self.wake: Callable[[], None] = self.wakeup.set
        self.requests: list[str] = []
        self.streams = dict(local.streams)
        self.children: list[int] = []

    def remaining(self) -> float | None:
        return None if self.deadline is None else max(0, self.deadline - process.monotonic())

    def real_timeout(self) -> float | None:
        """How long to block before looking at the clock and the children again."""
        seconds = self.remaining()
        if process.children and (seconds is None or seconds > CHILD_POLL_S):
            return CHILD_POLL_S
        return seconds

    def block(self) -> None:
        with self:
            while not self.is_over() and self.remaining() != 0:
                if not self.wakeup.wait(self.real_timeout()):
                    process.report()

    def __enter__(self) -> None:
        self.outer = local.thread.wait
        local.thread.wait = self
        try:
            process.report()
        except BaseException:
            # A signal handler has raised it.
            local.thread.wait = self.outer
            raise

    def __exit__(self, *_: object) -> None:
        local.thread.wait = self.outer
        process.report()


class ThreadState:
    wait: Wait | None = None


class Local(_local):
    def __init__(self) -> None:
        self.thread = ThreadState()
        # The WatchKeySet streams that the thread or its tasks block on, with the messages received.
        self.streams: dict[str, int] = {}


class Process:
    def __init__(self) -> None:
        self.skipped_ms = 0
        self.is_enabled = True
        # Why its clocks cannot move.
        self.clock_problem: str | None = None
        # While one of them returns true, the process counts as running.
        self.running_checks: list[Callable[[], object]] = []
        self.reset()

    def reset(self) -> None:
        # Reentrant for signal handlers and finalizers.
        self.lock = RLock()
        self.connection = Connection(self.on_skipped)
        # The application's threads. Those of the test runner keep real time.
        self.threads = {local.thread}
        self.operations: set[object] = set()
        # Any sleep may be a wait for one of them.
        self.children: set[int] = set()

    def connect(self, directory: str) -> bool:
        def reconnect() -> None:
            self.connection.close()
            self.reset()
            if self.connection.open(directory) and self.clock_problem:
                self.report_missing("clock", self.clock_problem)

        if self.connection.open(directory):
            os.register_at_fork(after_in_child=reconnect)
        return self.connection.is_open

    @contextmanager
    def checking(self, capability: str, target: str) -> Iterator[None]:
        """A patch that fails in this context does not fail the application."""
        try:
            yield
        except Exception as error:
            version = sys.version.partition(" ")[0]
            reason = f"the plugin does not fit {target} on Python {version}: {error}"
            self.use_real_time(capability, reason)

    def use_real_time(self, capability: str, reason: str) -> None:
        """From now on the process counts as running. Only its start may give up the `clock`."""
        self.is_enabled = False
        if capability == "clock":
            self.clock_problem, self.skipped_ms = reason, 0
        self.report_missing(capability, reason)

    def report_missing(self, capability: str, reason: str) -> None:
        text = "".join(it for it in reason if it.isprintable() and it not in "'\"\\")
        with self.lock:
            self.connection.report_running(missing={capability: text})

    def monotonic(self) -> float:
        # Some versions of time-machine freeze `time.monotonic`.
        return clock_gettime(CLOCK_MONOTONIC) + self.skipped_ms / 1000

    def can_skip(self) -> bool:
        """Whether the waits of the calling thread are reported."""
        return self.is_enabled and self.connection.is_open and local.thread in self.threads

    def on_skipped(self, skipped_ms: int) -> None:
        """Takes no lock: its holder may be waiting for the message after this one."""
        if skipped_ms > self.skipped_ms and not self.clock_problem:
            self.skipped_ms = skipped_ms
            for thread in self.threads.copy():
                if (wait := thread.wait) and wait.deadline is not None:
                    wait.wake()

    @contextmanager
    def running(self) -> Iterator[None]:
        """Time does not jump in this context, even if all threads wait."""
        operation = object()
        try:
            self.operations.add(operation)
            self.report()
            yield
        finally:
            self.operations.discard(operation)
            self.report()

    def report(self) -> None:
        if sys.is_finalizing() or not self.connection.is_usable():
            return
        with self.lock:
            if waits := self.waits_if_idle():
                self.connection.report_waiting(self.describe(waits))
            else:
                self.connection.report_running()

    def pass_idle_time(self, seconds: float) -> None:
        with self.lock:
            self.connection.report_running(idle_ms=int(seconds * 1000))

    def waits_if_idle(self) -> list[Wait]:
        if not self.is_enabled:
            return []
        waits = []
        threads = self.threads.copy()
        for thread in threads:
            if (wait := thread.wait) is None:
                return []
            waits.append(wait)
        # Until the loop saw it waiting, a thread could still start or wake another, or a request.
        if self.operations or threads != self.threads or any(it.is_over() for it in waits):
            return []
        return [] if any(it() for it in self.running_checks) else waits

    def describe(self, waits: list[Wait]) -> dict[str, object]:
        self.children -= {it for it in self.children.copy() if not is_alive(it)}
        members = {
            "until_ms": min((it.until_ms for it in waits if it.until_ms), default=None),
            "requests": sorted({request for it in waits for request in it.requests}),
            "streams": {name: count for it in waits for name, count in it.streams.items()},
            "children": sorted(self.children.union(*(it.children for it in waits))),
        }
        return {name: value for name, value in members.items() if value}


def is_alive(pid: int) -> bool:
    """Leaves the exit status for the application to collect."""
    try:
        return os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None
    except (AttributeError, OSError):
        # macOS has no waitid before Python 3.13, and a fork server's child is not this process's.
        try:
            os.getpgid(pid)
        except OSError:
            return False
        return True


local = Local()
process = Process()
