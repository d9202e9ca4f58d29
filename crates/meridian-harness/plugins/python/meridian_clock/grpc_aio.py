"""Reports the calls of grpcio's asyncio client."""

from __future__ import annotations

import asyncio
from typing import Any

from .activity import OTHER_IO, current
from .clocks import REAL, keep_real_time
from .grpc_calls import DEADLINE_DETAILS, WATCH, Watch, identify, time_remaining, watch_of
from .patching import wrap
from .process import process


def start_call(
    original: Any, self: Any, request: Any, deadline: Any, metadata: Any, *rest: Any, **options: Any
) -> None:
    method = next((it for it in rest if isinstance(it, bytes)), b"")
    sent, metadata = identify(method, metadata)
    self._meridian_activity = current.activity = current.activity.then(sent)
    original(self, request, deadline, metadata, *rest, **options)
    if method == WATCH and sent.request:
        start_watch(self, Watch(sent.request, deadline and deadline - REAL["time"]()))
    else:
        operation = object()
        process.operations.add(operation)
        self._cython_call.add_done_callback(lambda: process.operations.discard(operation))


def start_watch(call: Any, watch: Watch) -> None:
    call._meridian_watch = watch
    # Not the call itself, whose finalizer cancels a stream that the application has dropped.
    native = call._cython_call

    def expire() -> None:
        watch.has_expired = True
        native.cancel(DEADLINE_DETAILS)

    if watch.deadline is not None:
        native.add_done_callback(call._loop.call_later(watch.remaining(), expire).cancel)


def has_expired(call: Any) -> bool:
    watch = watch_of(call)
    return watch is not None and watch.has_expired


def patch_calls(module: Any) -> None:
    keep_real_time(module.cygrpc)
    for kind in ("UnaryUnary", "UnaryStream", "StreamUnary", "StreamStream"):
        wrap(getattr(module, f"{kind}Call"), "__init__")(start_call)
    patch_status(module)

    @wrap(module.UnaryUnaryCall, "_invoke")
    async def invoke(original: Any, self: Any) -> Any:
        try:
            return await original(self)
        finally:
            current.activity = self._meridian_activity

    @wrap(module._StreamResponseMixin, "_read")
    async def read(original: Any, self: Any) -> Any:
        watch = watch_of(self)
        if watch is None:
            try:
                return await original(self)
            finally:
                current.activity = OTHER_IO
        try:
            with watch.reading():
                message = await original(self)
        except asyncio.CancelledError:
            if not watch.has_expired:
                raise
            return module.cygrpc.EOF
        watch.received += 1
        return message


def patch_status(module: Any) -> None:
    """gRPC regards a stream that has expired in emulated time as cancelled."""
    wrap(module.Call, "time_remaining")(time_remaining)
    wrap(module.Call, "cancelled")(lambda original, self: original(self) and not has_expired(self))

    @wrap(module.Call, "code")
    async def code(original: Any, self: Any) -> Any:
        result = await original(self)
        return module.grpc.StatusCode.DEADLINE_EXCEEDED if has_expired(self) else result

    @wrap(module.Call, "_raise_for_status")
    async def raise_for_status(original: Any, self: Any) -> None:
        if has_expired(self):
            metadata = await self.initial_metadata(), module.Metadata()
            raise module.AioRpcError(await self.code(), *metadata, DEADLINE_DETAILS)
        await original(self)
