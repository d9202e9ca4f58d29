"""Passes the timeout that a service config sets for WatchKeySet as the call's own.

grpcio enforces that timeout, but does not send it as `grpc-timeout`, so the cluster could not
expire it in emulated time.
"""

from __future__ import annotations

import json
from typing import Any

from .grpc_calls import WATCH, name_call_options
from .patching import wrap

SERVICE, METHOD = WATCH.decode().split("/")[1:]


def configured_timeout(channel_options: Any) -> float | None:
    try:
        config = json.loads(dict(channel_options)["grpc.service_config"])
        timeouts = {
            (name.get("service") or "", name.get("method") or ""): entry.get("timeout")
            for entry in config["methodConfig"]
            for name in entry.get("name", ())
        }
        # The most specific entry applies, even if it has no timeout.
        names = [it for it in ((SERVICE, METHOD), (SERVICE, ""), ("", "")) if it in timeouts]
        return float(timeouts[names[0]].rstrip("s")) or None
    except (LookupError, TypeError, ValueError, AttributeError):
        return None


def patch_channel(module: Any) -> None:
    """Takes the module of the blocking channel, or that of the asyncio one."""

    @wrap(module.Channel, "__init__")
    def create_channel(original: Any, self: Any, *arguments: Any, **options: Any) -> None:
        original(self, *arguments, **options)
        self._meridian_timeout = configured_timeout(arguments[1] if arguments[1:] else ())

    @wrap(module.Channel, "unary_stream")
    def create_stub(original: Any, self: Any, *arguments: Any, **options: Any) -> Any:
        stub = original(self, *arguments, **options)
        if stub._method == WATCH:
            stub._meridian_timeout = self._meridian_timeout
        return stub

    stubs = getattr(module, "_UnaryStreamMultiCallable", None) or module.UnaryStreamMultiCallable

    @wrap(stubs, "__call__")
    def call(original: Any, self: Any, *arguments: Any, **options: Any) -> Any:
        if configured := getattr(self, "_meridian_timeout", None):
            arguments = name_call_options(arguments, options)
            own = options.get("timeout")
            options["timeout"] = configured if own is None else min(own, configured)
        return original(self, *arguments, **options)
