"""Reports the waits of asyncio's event loops.

A callback inherits the activity of the code that scheduled it. A task therefore knows about the
requests of the tasks and threads that it has awaited.
"""

from __future__ import annotations

import sys
import weakref
from typing import Any

from . import activity
from .activity import NO_IO, OTHER_IO, Activity, current
from .other_io import kms_sockets
from .patching import ModuleProxy, require, wrap
from .process import Wait, process

# Where each task's previous timed wait was.
call_sites: weakref.WeakKeyDictionary[Any, object] = weakref.WeakKeyDictionary()


def classify_timer(callback: Any, loop: Any) -> Activity:
    task = sys.modules["asyncio"].current_task(loop)
    if task is None:
        # A callback that polls and then schedules itself again.
        return current.activity if callback == getattr(loop, "_meridian_timer", None) else NO_IO
    # Timers of libraries, such as the keep-alive of a connection, are not waits of the task.
    if getattr(callback, "__module__", None) not in (
        "asyncio.futures",
        "asyncio.tasks",
        "asyncio.timeouts",
    ):
        return NO_IO
    previous_site = call_sites.get(task)
    awaited, call_sites[task] = activity.classify(previous_site)
    is_sleep = callback.__module__ == "asyncio.futures"
    # A timeout is only a deadline for other work, unless a loop repeats it.
    return awaited if is_sleep or awaited.request or call_sites[task] == previous_site else NO_IO


def inheriting_handle(base: Any) -> type:
    class AcceptsBase(type):
        def __instancecheck__(cls, instance: object) -> bool:
            """Older loops assert this for the handles of sockets and signals."""
            return isinstance(instance, base)

    class Handle(base, metaclass=AcceptsBase):  # type: ignore[misc]
        def __init__(self, *arguments: Any, **options: Any) -> None:
            super().__init__(*arguments, **options)
            self.activity = current.activity

        def _run(self) -> None:
            current.activity = self.activity
            super()._run()

    return Handle


def classified_timer(base: Any) -> type:
    class TimerHandle(base):  # type: ignore[misc]
        def __init__(self, *arguments: Any, **options: Any) -> None:
            super().__init__(*arguments, **options)
            self.awaited = classify_timer(self._callback, self._loop)

        def _run(self) -> None:
            current.activity = NO_IO
            self._loop._meridian_timer = self._callback
            super()._run()
            self._loop._meridian_timer = None

    return TimerHandle


def has_other_descriptors(loop: Any) -> bool:
    """Whether something outside the run, such as a database, can wake the loop."""
    try:
        known = {loop._ssock.fileno(), *(it.fileno() for it in kms_sockets)}
    except RuntimeError:
        # Another thread has opened a connection meanwhile.
        return True
    return any(
        key.fd not in known and not is_grpc_reader(key.data[0])
        for key in loop._selector.get_map().values()
    )


def is_grpc_reader(handle: Any) -> bool:
    callback = getattr(handle, "_callback", None)
    name = getattr(getattr(callback, "func", callback), "__qualname__", None)
    return name == "PollerCompletionQueue._handle_events"


def select(loop: Any, original: Any, timeout: float | None) -> Any:
    if timeout == 0 or not process.can_skip() or has_other_descriptors(loop):
        return original(timeout)
    timers = [getattr(it, "awaited", NO_IO) for it in loop._scheduled if not it.cancelled()]
    if OTHER_IO in timers:
        return original(timeout)
    wait = Wait(timeout, lambda: loop._ready)
    wait.wake = loop._write_to_self
    wait.requests = [it.request for it in timers if it.request]
    with wait:
        return original(wait.real_timeout())


def patch_event_loop(module: Any) -> None:
    events = module.events
    require(events.TimerHandle, "_callback", "_loop", "_run")
    names = [it for it in ("Handle", "_ThreadSafeHandle") if hasattr(events, it)]
    module.base_events.events = ModuleProxy(
        events,
        TimerHandle=classified_timer(events.TimerHandle),
        **{it: inheriting_handle(getattr(events, it)) for it in names},
    )

    @wrap(module.BaseSelectorEventLoop, "__init__")
    def initialize(original: Any, self: Any, selector: Any = None) -> None:
        original(self, selector)
        # A selector of the application may have its own notion of time.
        if selector is not None:
            return
        with process.checking("waits", "asyncio"):
            require(self, "_ready", "_scheduled", "_ssock", "_write_to_self")
            loop, real_select = weakref.proxy(self), self._selector.select
            self._selector.select = lambda timeout=None: select(loop, real_select, timeout)


def patch_uvloop(module: Any) -> None:
    """Its timers cannot follow a jump, and its clock has to agree with `time.monotonic`."""
    wrap(module.Loop, "time")(lambda read, self: read(self) + process.skipped_ms / 1000)

    @wrap(module.Loop, "run_forever")
    def run(original: Any, self: Any) -> Any:
        with process.running():
            process.report_missing("waits", "the timers of uvloop are in native code")
            return original(self)
