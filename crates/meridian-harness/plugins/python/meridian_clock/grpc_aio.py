"""Reports the calls of grpcio's asyncio client."""

from __future__ import annotations

from typing import Any

from .activity import OTHER_IO, current
from .clocks import REAL, keep_real_time
from .grpc_calls import WATCH, Watch, identify, time_remaining, watch_of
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
        self._meridian_watch = Watch(sent.request, deadline and deadline - REAL["time"]())
    else:
        operation = object()
        process.operations.add(operation)
        self._cython_call.add_done_callback(lambda: process.operations.discard(operation))


def patch_calls(module: Any) -> None:
    keep_real_time(module.cygrpc)
    for kind in ("UnaryUnary", "UnaryStream", "StreamUnary", "StreamStream"):
        wrap(getattr(module, f"{kind}Call"), "__init__")(start_call)
    wrap(module.Call, "time_remaining")(time_remaining)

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
        has_expired = watch.remaining() == 0
        with watch.reading():
            message = await original(self)
        watch.received += 1
        # After its deadline, gRPC discards the messages that have not been read.
        return await self._read() if has_expired and message is not module.cygrpc.EOF else message
