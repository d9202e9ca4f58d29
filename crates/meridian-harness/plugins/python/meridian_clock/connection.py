"""The socket to the harness. It avoids `json` and `socket`, which are slow to import."""

from __future__ import annotations

import _socket
from _thread import allocate_lock, get_ident, start_new_thread
from contextlib import suppress
from os import O_RDONLY, close, getpid, getppid, read
from os import open as open_file

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

RESPONSE_TIMEOUT_S = 30


class Wakeup:
    """An auto-reset event. `set` never blocks, so signal handlers and finalizers can call it."""

    def __init__(self) -> None:
        self.lock = allocate_lock()
        self.lock.acquire()

    def set(self) -> None:
        with suppress(RuntimeError):
            self.lock.release()

    def wait(self, seconds: float | None) -> bool:
        return self.lock.acquire(True, -1 if seconds is None else seconds)


class Socket(_socket.socket):
    def __del__(self) -> None:
        """It stays open until the process exits, which would cause a ResourceWarning."""


def own_and_ancestor_pids() -> list[int]:
    """Without /proc, the list ends with the parent."""
    pids = [getpid(), getppid()]
    with suppress(OSError, IndexError):
        while pids[-1] > 1:
            file = open_file(f"/proc/{pids[-1]}/stat", O_RDONLY)
            try:
                pids.append(int(read(file, 512).rpartition(b")")[2].split()[1]))
            finally:
                close(file)
    return pids


def integer_member(line: bytes, name: bytes) -> int:
    value = line.partition(b'"%s":' % name)[2].partition(b",")[0].strip(b" }")
    return int(value) if value.isdigit() else 0


class Connection:
    def __init__(self, on_skipped: Callable[[int], None]) -> None:
        self.on_skipped = on_skipped
        self.socket = Socket(_socket.AF_UNIX)
        self.is_open = False
        # Its time jumps while it runs.
        self.is_service = False
        self.reader: int | None = None
        self.received = b""
        self.last_id = self.acknowledged_id = 0
        self.response = Wakeup()
        # The last message, unless that was `running`.
        self.waiting: dict[str, object] | None = None

    def open(self, directory: str) -> bool:
        self.socket.settimeout(RESPONSE_TIMEOUT_S)
        try:
            self.socket.connect(f"{directory}/socket")
        except OSError:
            self.close()
            return False
        self.is_open, self.last_id = True, 1
        self.send({"state": "running", "id": 1, "pids": own_and_ancestor_pids()})
        while self.is_open and not self.acknowledged_id:
            self.receive()
        self.socket.settimeout(None)
        if self.is_service:
            self.reader = start_new_thread(self.receive_all, ())
        return self.is_open

    def close(self) -> None:
        """After a fork, this leaves the parent connected."""
        self.is_open = False
        with suppress(OSError):
            self.socket.close()

    def shut_down(self) -> None:
        self.is_open = False
        with suppress(OSError):
            self.socket.shutdown(_socket.SHUT_RDWR)

    def report_waiting(self, members: dict[str, object]) -> None:
        if members == self.waiting or self.is_service:
            return
        if self.reader is None:
            # Time cannot jump earlier, so a process that never waits needs no thread.
            try:
                self.reader = start_new_thread(self.receive_all, ())
            except RuntimeError:
                return
        self.waiting = members
        self.send({"state": "waiting", **members})

    def report_running(self, **members: object) -> None:
        """Returns when time no longer jumps, and this process knows all earlier jumps."""
        if self.waiting is not None or members:
            self.waiting = None
            self.last_id += 1
            self.send({"state": "running", "id": self.last_id, **members})
        # In short steps, since a signal handler that waits too may consume the wakeup.
        for _ in range(RESPONSE_TIMEOUT_S * 10):
            if not self.is_open or self.acknowledged_id == self.last_id:
                return
            if self.reader is None:
                self.receive()
            else:
                self.response.wait(0.1)

    def is_usable(self) -> bool:
        """A finalizer may run on the reader thread, which cannot wait for a response."""
        return self.is_open and get_ident() != self.reader

    def send(self, message: dict[str, object]) -> None:
        """No string in it may need escaping."""
        try:
            self.socket.sendall(repr(message).replace("'", '"').encode() + b"\n")
        except OSError:
            self.is_open = False

    def receive_all(self) -> None:
        while self.is_open:
            self.receive()

    def receive(self) -> None:
        try:
            data = self.socket.recv(4096)
        except OSError:
            data = b""
        if not data:
            self.is_open = False
        *lines, self.received = (self.received + data).split(b"\n")
        for line in lines:
            self.on_skipped(integer_member(line, b"skipped_ms"))
            if response_id := integer_member(line, b"id"):
                self.acknowledged_id = response_id
                self.is_service = b'"is_service":true' in line
                self.response.set()
