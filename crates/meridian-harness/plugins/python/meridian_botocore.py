"""Reports which line of the project makes each request of botocore."""

from __future__ import annotations

import sys
import threading
import time
from typing import Any

import meridian_events as events
from meridian_stack import project_stack

last_request = threading.local()


def announce(request: Any, **_: object) -> None:
    invocation = request.headers.get("amz-sdk-invocation-id")
    if isinstance(invocation, bytes):
        invocation = invocation.decode()
    if invocation and invocation != getattr(last_request, "invocation", None):
        last_request.invocation = invocation
        stack = project_stack(sys._getframe())
        events.write("call", invocation=invocation, test=events.current_test, stack=stack)


def announce_requests(handlers: Any) -> None:
    for service in ("kms", "sts", "iam"):
        handlers.BUILTIN_HANDLERS.append((f"before-send.{service}", announce))


class TimeWithoutBackoff:
    """The module `time` for botocore's retry loop, which otherwise sleeps for seconds."""

    def sleep(self, seconds: float) -> None:
        if not events.may_retry_at_once(getattr(last_request, "invocation", "none")):
            time.sleep(seconds)

    def __getattr__(self, name: str) -> Any:
        return getattr(time, name)


def skip_backoff(endpoint: Any) -> None:
    endpoint.time = TimeWithoutBackoff()
