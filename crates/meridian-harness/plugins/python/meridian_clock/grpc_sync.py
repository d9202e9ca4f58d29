"""Reports the calls of grpcio's blocking client."""

from __future__ import annotations

import threading
from typing import Any

from . import activity, grpc_timeout
from .clocks import keep_real_time
from .grpc_calls import WATCH, Watch, identify, name_call_options, time_remaining, watch_of
from .patching import wrap
from .process import process

# Its `call` is the WatchKeySet stream from which the thread reads.
reader = threading.local()


def start_call(original: Any, self: Any, *arguments: Any, **options: Any) -> Any:
    arguments = name_call_options(arguments, options)
    sent, options["metadata"] = identify(self._method, options.get("metadata"))
    activity.record(sent)
    with process.running():
        call = original(self, *arguments, **options)
        if self._method == WATCH and sent.request:
            call._meridian_watch = Watch(sent.request, options.get("timeout"))
        elif type(call).__name__ == "_MultiThreadedRendezvous":
            state = call._state
            process.operations.add(state)
            if not call.add_callback(lambda: process.operations.discard(state)):
                process.operations.discard(state)
    return call


def patch_channel(module: Any) -> None:
    # Its deadlines go to native code.
    keep_real_time(module)
    for kind in ("UnaryUnary", "UnaryStream", "StreamUnary", "StreamStream"):
        stub = getattr(module, f"_{kind}MultiCallable")
        wrap(stub, "__call__", "with_call", "future")(start_call)
    patch_streams(module)
    grpc_timeout.patch_channel(module)

    @wrap(module, "_event_handler")
    def event_handler(original: Any, *arguments: Any) -> Any:
        # gRPC's own thread runs it, and with it the application's callbacks.
        return process.running()(original(*arguments))


def patch_streams(module: Any) -> None:
    wrap(module._MultiThreadedRendezvous, "time_remaining")(time_remaining)

    @wrap(module._MultiThreadedRendezvous, "_next")
    def read(original: Any, self: Any) -> Any:
        watch = watch_of(self)
        if watch is None:
            activity.record(activity.OTHER_IO)
            return original(self)
        reader.call, has_expired = self, watch.remaining() == 0
        try:
            message = original(self)
        finally:
            reader.call = None
        watch.received += 1
        # After its deadline, gRPC discards the messages that have not been read.
        return self._next() if has_expired else message

    @wrap(module._common, "wait")
    def wait(original: Any, wait_fn: Any, wait_complete_fn: Any, *rest: Any, **options: Any) -> Any:
        call = getattr(reader, "call", None)
        if call is not None and (watch := watch_of(call)):
            # The original wakes ten times a second, which would limit each jump to that.
            with watch.reading():
                while not wait_complete_fn() and call._state.code is None:
                    wait_fn(timeout=None)
        before = activity.current.activity
        try:
            with process.running():
                return original(wait_fn, wait_complete_fn, *rest, **options)
        finally:
            activity.current.activity = before
