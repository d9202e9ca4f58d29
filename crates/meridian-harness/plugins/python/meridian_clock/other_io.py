"""Notices I/O that is not a request to KMS, so that the wait after it takes real time."""

from __future__ import annotations

import functools
import os
import sys
from _weakrefset import WeakSet

from .activity import OTHER_IO, SDK_PACKAGES, current, in_kms_request
from .patching import caller, package_of, wrap
from .process import process

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

FILE_EVENTS = {"open", "os.listdir", "os.mkdir", "os.remove", "os.rename", "os.scandir"}
AUDIT_EVENTS = FILE_EVENTS | {
    "fcntl.flock",
    "fcntl.lockf",
    "os.system",
    "socket.connect",
    "socket.getaddrinfo",
    "socket.gethostbyname",
    "sqlite3.connect",
}
# They access files for their callers.
FILE_PACKAGES = {"configparser", "genericpath", "gzip", "os", "pathlib", "posixpath", "tokenize"}
# They load code and settings, or write logs. Nothing waits for those files.
IGNORED_PACKAGES = {
    *SDK_PACKAGES,
    "_frozen_importlib",
    "_frozen_importlib_external",
    "_pytest",
    "boto3",
    "coverage",
    "importlib",
    "inspect",
    "linecache",
    "logging",
    "meridian_events",
    "meridian_pytest",
    "meridian_stack",
    "zipimport",
}
# Their I/O is in native code, and has no audit event.
CLIENT_FUNCTIONS = {
    "psycopg": ("Connection.wait", "waiting.wait_conn"),
    "psycopg2": (
        "_connect",
        "extensions.connection.commit",
        "extensions.connection.poll",
        "extensions.cursor.callproc",
        "extensions.cursor.execute",
        "extensions.cursor.executemany",
    ),
    "sqlite3": tuple(
        f"{owner}.{method}"
        for owner in ("Connection", "Cursor")
        for method in ("commit", "execute", "executemany", "executescript")
    ),
    "ssl": ("SSLSocket.read", "SSLSocket.send", "SSLSocket.write"),
}

# An event loop keeps reading from them while they are idle in the SDK's connection pool.
kms_sockets: WeakSet[Any] = WeakSet()


def record_file_access() -> None:
    if current.activity is OTHER_IO:
        return
    if package_of(caller(outside=FILE_PACKAGES)) not in IGNORED_PACKAGES:
        current.activity = OTHER_IO


def audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event not in AUDIT_EVENTS:
        return
    if event in FILE_EVENTS:
        record_file_access()
    elif not in_kms_request.get():
        current.activity = OTHER_IO
    elif event == "socket.connect" and hasattr(arguments[0], "__weakref__"):
        kms_sockets.add(arguments[0])


def install() -> None:
    sys.addaudithook(audit)
    names = ("access", "fstat", "lstat", "read", "stat")

    @wrap(os, *names)
    def access_file(original: Any, *arguments: Any, **options: Any) -> Any:
        record_file_access()
        return original(*arguments, **options)

    # shutil chooses its implementations by these sets.
    for feature in ("dir_fd", "effective_ids", "fd", "follow_symlinks"):
        functions = getattr(os, f"supports_{feature}")
        functions.update([getattr(os, it.__name__) for it in functions if it.__name__ in names])


def record_and_call(original: Any, /, *arguments: Any, **options: Any) -> Any:
    current.activity = OTHER_IO
    return original(*arguments, **options)


def patch_client(module: Any) -> None:
    for path in CLIENT_FUNCTIONS[module.__name__]:
        *owners, name = path.split(".")
        owner = functools.reduce(lambda it, part: getattr(it, part, None), owners, module)
        wrap(owner, name)(record_and_call)


def patch_socket(module: Any) -> None:
    @wrap(module.socket, "accept", "recv", "recv_into", "recvfrom", "send", "sendall", "sendto")
    def transfer(original: Any, *arguments: Any, **options: Any) -> Any:
        # With these, asyncio only wakes its own loop.
        if caller().f_code.co_name not in ("_read_from_self", "_write_to_self"):
            current.activity = OTHER_IO
        return original(*arguments, **options)


def patch_alarms(module: Any) -> None:
    """The kernel's timer cannot follow a jump, so time is real while the application has one."""
    is_own = False
    process.running_checks.append(lambda: is_own and module.getitimer(module.ITIMER_REAL)[0])

    @wrap(module, "alarm", "setitimer")
    def set_timer(original: Any, *arguments: Any) -> Any:
        nonlocal is_own
        is_own = package_of(caller()) != "pytest_timeout"
        return original(*arguments)
