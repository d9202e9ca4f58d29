"""Infers what a thread or task waits for from its I/O since its previous timed wait."""

from __future__ import annotations

import sys
from _thread import _local
from contextvars import ContextVar

from .patching import caller, package_of

INVOCATION_ID = "amz-sdk-invocation-id"
SDK_PACKAGES = ("aiobotocore", "botocore")
WAIT_PACKAGES = ("anyio", "asyncio", "queue", "threading")
# Their I/O is in native code and has no patch, so any sleep may be a wait for their server.
UNOBSERVED_CLIENTS = (
    "MySQLdb._mysql",
    "_mysql_connector",
    "apsw",
    "confluent_kafka",
    "cx_Oracle",
    "duckdb",
    "mariadb",
    "pycurl",
    "pylibmc",
    "pymssql",
    "pyodbc",
    "zmq",
)


class Activity:
    """Immutable, because it is passed on with futures and callbacks."""

    def __init__(self, request: str | None = None, has_other_io: bool = False) -> None:
        # The invocation ID, if the last I/O was a request to KMS, STS or IAM.
        self.request = request
        self.has_other_io = has_other_io

    def then(self, later: Activity) -> Activity:
        if later.request:
            return Activity(later.request, self.has_other_io or later.has_other_io)
        return self if later is NO_IO else later


NO_IO = Activity()
OTHER_IO = Activity(has_other_io=True)


class Current(_local):
    activity = NO_IO
    # Where the thread's previous timed wait was.
    call_site: object = None


current = Current()
in_kms_request = ContextVar("in_kms_request", default=False)


def of_request(invocation: str | bytes | None) -> Activity:
    text = invocation.decode("latin-1") if isinstance(invocation, bytes) else invocation or ""
    # The application may have chosen the ID, and messages to the harness are not escaped.
    return Activity(text) if text.isascii() and text.replace("-", "").isalnum() else OTHER_IO


def record(activity: Activity) -> None:
    current.activity = current.activity.then(activity)


def classify(previous_site: object) -> tuple[Activity, object]:
    """What the timed wait that starts now is for, and its call site.

    With a request, it is a wait for KMS. OTHER_IO takes real time. With NO_IO, time may jump up to
    its end if something else waits for KMS.
    """
    frame = caller(outside=WAIT_PACKAGES)
    site, package = (frame.f_code, frame.f_lineno), package_of(frame)
    if package == "concurrent":
        return NO_IO, previous_site
    if package in SDK_PACKAGES:
        return current.activity, previous_site
    # A loop that reads a row and decrypts it may be polling the database.
    polls_both = current.activity.has_other_io and site == previous_site
    if polls_both or any(it in sys.modules for it in UNOBSERVED_CLIENTS):
        return OTHER_IO, site
    return current.activity, site


def start_timed_wait() -> Activity:
    awaited, current.call_site = classify(current.call_site)
    current.activity = NO_IO
    return awaited
