"""What the patches for grpcio's blocking and asyncio clients share."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from . import activity
from .activity import INVOCATION_ID, OTHER_IO, Activity, current
from .process import local, process

KMS_SERVICES = (b"/meridian.v1.KeyManagement/", b"/meridian.v1.KeySets/")
WATCH = b"/meridian.v1.KeySets/WatchKeySet"


def identify(method: bytes, metadata: Any) -> tuple[Activity, Any]:
    """Also returns the metadata, which for a request to KMS then has an invocation ID."""
    if not method.startswith(KMS_SERVICES):
        return OTHER_IO, metadata
    pairs = tuple(metadata or ())
    if INVOCATION_ID not in dict(pairs):
        pairs = (*pairs, (INVOCATION_ID, f"grpc-{os.urandom(16).hex()}"))
    return activity.of_request(dict(pairs)[INVOCATION_ID]), pairs


def name_call_options(arguments: tuple[Any, ...], options: dict[str, Any]) -> tuple[Any, ...]:
    """Moves a call's positional arguments into `options`, except for the request."""
    names = ("timeout", "metadata", "credentials", "wait_for_ready", "compression")
    options.update({names[index]: it for index, it in enumerate(arguments[1:])})
    return arguments[:1]


class Watch:
    """A WatchKeySet stream. The cluster ends it at its deadline in emulated time."""

    def __init__(self, invocation: str, timeout: float | None) -> None:
        self.invocation = invocation
        self.deadline = None if timeout is None else process.monotonic() + timeout
        self.received = 0

    def remaining(self) -> float | None:
        return None if self.deadline is None else max(0, self.deadline - process.monotonic())

    @contextmanager
    def reading(self) -> Iterator[None]:
        before, streams = current.activity, local.streams
        streams[self.invocation] = self.received
        try:
            yield
        finally:
            streams.pop(self.invocation, None)
            current.activity = before.then(Activity(self.invocation))


def watch_of(call: object) -> Watch | None:
    return vars(call).get("_meridian_watch")


def time_remaining(original: Any, call: object) -> Any:
    watch = watch_of(call)
    return watch.remaining() if watch else original(call)
