"""Reports which line of the project makes each gRPC request to KMS."""

from __future__ import annotations

import functools
import os
from collections.abc import Callable
from typing import Any

import meridian_events as events
import meridian_returns as returns
from meridian_failure import grpc_status
from meridian_stack import project_stack

SERVICES = (b"/meridian.v1.KeyManagement/", b"/meridian.v1.KeySets/")
INVOCATION_ID = "amz-sdk-invocation-id"


def announced(metadata: Any) -> tuple[Any, ...]:
    """Writes the event of a request, and returns its metadata with the ID of that event."""
    pairs = tuple(metadata or ())
    if any(name == INVOCATION_ID for name, _ in pairs):
        return pairs
    invocation = f"grpc-{os.urandom(16).hex()}"
    stack = project_stack()
    events.write("call", invocation=invocation, test=events.current_test, stack=stack)
    return (*pairs, (INVOCATION_ID, invocation))


def announcing(method: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(method)
    def call(self: Any, *arguments: Any, **options: Any) -> Any:
        if not getattr(self, "_method", b"").startswith(SERVICES):
            return method(self, *arguments, **options)
        # The parameters are the request, the timeout and the metadata.
        if len(arguments) > 2:
            arguments = (*arguments[:2], announced(arguments[2]), *arguments[3:])
        else:
            options["metadata"] = announced(options.get("metadata"))
        try:
            return method(self, *arguments, **options)
        except Exception as error:
            if status := grpc_status(error):
                metadata = dict(arguments[2] if len(arguments) > 2 else options["metadata"])
                fault = events.take_retry_file(metadata[INVOCATION_ID])
                returns.request_failed([*status], is_injected=fault is not None)
            raise

    return call


def announce_requests(channel: Any) -> None:
    """Takes the module of the blocking channel, or that of the asyncio one."""
    for kind in ("_UnaryUnary", "UnaryUnary", "_UnaryStream", "UnaryStream"):
        stub = getattr(channel, f"{kind}MultiCallable", None)
        for name in ("__call__", "with_call", "future"):
            if stub is not None and name in vars(stub):
                setattr(stub, name, announcing(getattr(stub, name)))
