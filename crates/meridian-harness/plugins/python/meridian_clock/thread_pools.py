"""Reports the idle workers of a thread pool, and attributes their I/O to whoever waits for it."""

from __future__ import annotations

import time

from . import activity
from .activity import NO_IO, current
from .patching import wrap
from .process import Wait, process
from .threads import block as block_thread
from .threads import is_duration, wake

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any


def patch_queue(module: Any) -> None:
    # The module's own version in Python is not reentrant, which ThreadPoolExecutor needs.
    class SimpleQueue(module.SimpleQueue):  # type: ignore[misc]
        @property
        def _waits(self) -> list[Wait]:
            waits: list[Wait] = self.__dict__.setdefault("_meridian_waits", [])
            return waits

        def put(self, item: Any, block: bool = True, timeout: float | None = None) -> None:
            super().put(item)
            wake(self._waits)

        def put_nowait(self, item: Any) -> None:
            SimpleQueue.put(self, item)

        def get(self, block: bool = True, timeout: float | None = None) -> Any:
            if not (block and process.can_skip() and (timeout is None or is_duration(timeout))):
                return super().get(block, timeout)
            whole = Wait(timeout)
            while True:
                try:
                    return super().get(False)
                except module.Empty:
                    if whole.remaining() == 0:
                        raise
                block_thread(whole.remaining(), self.qsize, self._waits)

    SimpleQueue.__module__, SimpleQueue.__qualname__ = "queue", "SimpleQueue"
    module.SimpleQueue = SimpleQueue
    module.time = time.monotonic


def patch_futures(module: Any) -> None:
    @wrap(module.Future, "__init__", "set_result", "set_exception")
    def store_activity(original: Any, self: Any, *arguments: Any, **options: Any) -> Any:
        self._meridian_activity = current.activity
        return original(self, *arguments, **options)

    @wrap(module.Future, "set_running_or_notify_cancel")
    def start_work(original: Any, self: Any) -> Any:
        current.activity, current.call_site = getattr(self, "_meridian_activity", NO_IO), None
        return original(self)

    @wrap(module.Future, "result", "exception")
    def take_activity(original: Any, self: Any, timeout: float | None = None) -> Any:
        try:
            return original(self, timeout)
        finally:
            if self.done():
                activity.record(getattr(self, "_meridian_activity", NO_IO))
