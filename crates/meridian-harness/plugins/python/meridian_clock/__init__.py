"""Skips the waits for KMS of this process. ../../clock.md describes the protocol.

`activity` decides what a wait is for, and `process` reports when all threads wait. A thread that
blocks in a function without a patch counts as running, so an unknown wait takes real time.
"""

from __future__ import annotations

import os
import sys
from contextlib import nullcontext
from importlib import import_module

from . import children, clocks, other_io, threads
from .process import process

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any

# For a module, the submodule of this package and its function that patches it.
PATCHES = {
    "_pytest.config": ("runners", "add_pytest_plugin"),
    "_pytest.timing": ("runners", "patch_pytest_timing"),
    "_time_machine": ("clocks", "patch_time_machine"),
    "aiobotocore.endpoint": ("aws_sdk", "patch_async_endpoint"),
    "asyncio.selector_events": ("event_loop", "patch_event_loop"),
    "botocore.auth": ("aws_sdk", "patch_signers"),
    "botocore.crt.auth": ("aws_sdk", "patch_signers"),
    "botocore.endpoint": ("aws_sdk", "patch_endpoint"),
    "concurrent.futures._base": ("thread_pools", "patch_futures"),
    "eventlet.patcher": ("threads", "disable_for_greenlets"),
    "gevent.monkey": ("threads", "disable_for_greenlets"),
    "grpc._channel": ("grpc_sync", "patch_channel"),
    "grpc._server": ("clocks", "keep_real_time"),
    "grpc.aio._call": ("grpc_aio", "patch_calls"),
    "grpc.aio._channel": ("grpc_timeout", "patch_channel"),
    "grpc.aio._utils": ("clocks", "keep_real_time"),
    "gunicorn.arbiter": ("clocks", "keep_real_time"),
    "gunicorn.workers.workertmp": ("clocks", "keep_real_time"),
    "multiprocessing.forkserver": ("runners", "disconnect_in_main"),
    "multiprocessing.process": ("children", "patch_multiprocessing"),
    "multiprocessing.resource_tracker": ("runners", "disconnect_in_main"),
    "queue": ("thread_pools", "patch_queue"),
    "signal": ("other_io", "patch_alarms"),
    "socket": ("other_io", "patch_socket"),
    "subprocess": ("children", "patch_subprocess"),
    "threading": ("threads", "patch_threading"),
    "tox.run": ("runners", "disconnect_in_main"),
    "uvloop": ("event_loop", "patch_uvloop"),
    **dict.fromkeys(other_io.CLIENT_FUNCTIONS, ("other_io", "patch_client")),
}


def patch(module: Any) -> None:
    submodule, function = PATCHES[module.__name__]
    with process.checking("waits", module.__name__):
        getattr(import_module(f"{__name__}.{submodule}"), function)(module)


def load(module: Any, execute: Callable[[Any], None]) -> None:
    """Executes a module of PATCHES, and patches it."""
    with clocks.unpatched() if module.__name__ == "_time_machine" else nullcontext():
        execute(module)
    patch(module)


def is_main_interpreter() -> bool:
    """A subinterpreter shares the types of `datetime`, and cannot end while a thread is left."""
    signal = __import__("_signal")
    try:
        signal.set_wakeup_fd(signal.set_wakeup_fd(-1))
    except ValueError:
        return False
    return True


def install() -> bool:
    """Returns whether the caller has to pass each module of PATCHES to `load`."""
    # A nested run loads sitecustomize twice.
    if process.connection.is_open:
        return not process.clock_problem
    if not is_main_interpreter() or not process.connect(os.environ["MERIDIAN_CLOCK"]):
        return False
    if sys.implementation.name != "cpython":
        process.use_real_time("clock", f"the plugin needs CPython, not {sys.implementation.name}")
        return False
    with process.checking("clock", "the built-in modules"):
        for part in (clocks, threads, children, other_io):
            part.install()
    if process.clock_problem:
        return False
    # A .pth file runs before sitecustomize, and may have imported them.
    for name in [it for it in PATCHES if it in sys.modules]:
        patch(sys.modules[name])
    return True
