"""Records who starts each task and thread, so that their stacks lead back to the test."""

from __future__ import annotations

import functools
import threading
from typing import Any

import meridian_returns as returns
from meridian_stack import Origin, origins


def patch_event_loop(module: Any) -> None:
    create = module.BaseEventLoop.create_task

    @functools.wraps(create)
    def create_task(*arguments: Any, **options: Any) -> Any:
        task = create(*arguments, **options)
        origins[task] = Origin.here()
        return task

    module.BaseEventLoop.create_task = create_task


def patch_thread_pool(module: Any) -> None:
    enqueue = module.ThreadPoolExecutor.submit

    @functools.wraps(enqueue)
    def submit(self: Any, function: Any, /, *arguments: Any, **options: Any) -> Any:
        # A subclass may inspect the function, or send it to another interpreter.
        if type(self) is not module.ThreadPoolExecutor:
            return enqueue(self, function, *arguments, **options)
        origin = Origin.here()

        def work() -> Any:
            origins[threading.current_thread()] = origin
            return function(*arguments, **options)

        return enqueue(self, work)

    module.ThreadPoolExecutor.submit = submit
    for name in ("result", "exception"):
        observe_after(module._base.Future, name)


def patch_threads(module: Any) -> None:
    start_thread = module.Thread.start

    @functools.wraps(start_thread)
    def start(self: Any) -> None:
        # A pool's thread works for many callers, and not only for the one that started it.
        target = getattr(getattr(self, "_target", None), "__module__", None)
        if self.__hash__ and target not in ("concurrent.futures.thread", "multiprocessing.pool"):
            origins[self] = Origin.here()
        start_thread(self)

    module.Thread.start = start
    observe_after(module.Thread, "join")


def observe_after(owner: Any, name: str) -> None:
    """Only a thread itself can set its profiler, so it does after it has waited for another."""
    wait = getattr(owner, name)

    @functools.wraps(wait)
    def wait_and_observe(*arguments: Any, **options: Any) -> Any:
        try:
            return wait(*arguments, **options)
        finally:
            returns.observe_this_thread()

    setattr(owner, name, wait_and_observe)
