"""Reports child processes. Time jumps only if each of them has a plugin, and waits too."""

from __future__ import annotations

import os
import time
from contextlib import contextmanager, nullcontext, suppress

from . import activity
from .patching import require, wrap
from .process import CHILD_POLL_S, Wait, is_alive, process

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import Any

# Such a child still seems to wait, while it needs real time to exit.
signalled: set[int] = set()


def has_signalled_child() -> bool:
    signalled.difference_update([it for it in signalled.copy() if not is_alive(it)])
    return bool(signalled)


@contextmanager
def waiting_for(pid: int, seconds: float | None) -> Iterator[Wait]:
    wait = Wait(seconds)
    wait.children = [pid]
    try:
        with wait:
            yield wait
    finally:
        activity.record(activity.OTHER_IO)


def add(pid: int) -> None:
    process.children.add(pid)
    activity.record(activity.OTHER_IO)


def install() -> None:
    process.running_checks.append(has_signalled_child)

    @wrap(os, "fork", "posix_spawn", "posix_spawnp")
    def start(original: Any, *arguments: Any, **options: Any) -> Any:
        if pid := original(*arguments, **options):
            add(pid)
        return pid

    @wrap(os, "kill", "killpg")
    def kill(original: Any, pid: int, signal: int) -> None:
        activity.record(activity.OTHER_IO)
        original(pid, signal)
        if signal and abs(pid) in process.children:
            signalled.add(abs(pid))

    @wrap(os, "waitpid")
    def waitpid(original: Any, pid: int, flags: int) -> Any:
        if pid <= 0 or flags:
            return original(pid, flags)
        with waiting_for(pid, None):
            return original(pid, flags)


def is_fixture_cluster(command: object) -> bool:
    """The harness moves the clock of such a cluster itself."""
    return isinstance(command, list) and command[1:2] == ["up"] and "--attached" in command


def patch_subprocess(module: Any) -> None:
    require(module, "_time")

    class Selector(module._PopenSelector):  # type: ignore[misc]
        def select(self, timeout: float | None = None) -> Any:
            """Returns early, so that `communicate` compares its deadline with the clock."""
            return super().select(timeout and min(timeout, CHILD_POLL_S))

    module._PopenSelector = Selector
    module._time = time.monotonic

    @wrap(module.Popen, "_execute_child")
    def start(original: Any, self: Any, *arguments: Any, **options: Any) -> None:
        original(self, *arguments, **options)
        add(self.pid)
        if is_fixture_cluster(self.args):
            process.children.discard(self.pid)

    @wrap(module.Popen, "_wait")
    def wait_for_exit(original: Any, self: Any, timeout: float | None) -> Any:
        if self.returncode is not None or timeout is None:
            return original(self, timeout)
        with waiting_for(self.pid, timeout) as wait:
            while True:
                with suppress(module.TimeoutExpired):
                    return original(self, min(wait.remaining() or 0, CHILD_POLL_S))
                if wait.remaining() == 0:
                    raise module.TimeoutExpired(self.args, timeout)

    @wrap(module.Popen, "communicate")
    def communicate(
        original: Any, self: Any, input: Any = None, timeout: float | None = None
    ) -> Any:
        # With a timeout, time must not jump until the original has computed its deadline.
        with waiting_for(self.pid, None) if timeout is None else nullcontext():
            return original(self, input, timeout)

    @wrap(module.Popen, "_communicate")
    def communicate_until(original: Any, self: Any, input: Any, end: Any, timeout: Any) -> Any:
        with waiting_for(self.pid, None if end is None else end - process.monotonic()):
            return original(self, input, end, timeout)


def patch_multiprocessing(module: Any) -> None:
    @wrap(module.BaseProcess, "start")
    def start(original: Any, self: Any) -> None:
        original(self)
        add(self.pid)

    @wrap(module.BaseProcess, "join")
    def join(original: Any, self: Any, timeout: float | None = None) -> None:
        original(self, 0)
        with waiting_for(self.pid, timeout) as wait:
            while self.exitcode is None and (seconds := wait.remaining()) != 0:
                original(self, seconds and min(seconds, CHILD_POLL_S))
