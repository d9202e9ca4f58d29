"""What goes wrong below the processes. Each lasts as long as its block."""

from __future__ import annotations

import itertools
import os
import re
import resource
import signal
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

from machines import Machine, sh

NUMBERS = itertools.count(1)


@contextmanager
def dropped(senders: list[Machine], receivers: list[Machine], part: int = 100) -> Iterator[None]:
    """So many of 100 packets from one to the other are lost."""
    table = f"dropped_{next(NUMBERS)}"
    sources = ", ".join(it.address for it in senders)
    rules = f"""table inet {table} {{
        chain input {{
            type filter hook input priority 0
            ip saddr {{ {sources} }} numgen random mod 100 >= {100 - part} drop
        }}
    }}"""
    for machine in receivers:
        sh("ip", "netns", "exec", machine.namespace, "nft", rules)
    try:
        yield
    finally:
        for machine in receivers:
            sh("ip", "netns", "exec", machine.namespace, "nft", "delete", "table", "inet", table)


@contextmanager
def apart(some: list[Machine], others: list[Machine]) -> Iterator[None]:
    """No packet goes either way."""
    with dropped(some, others), dropped(others, some):
        yield


@contextmanager
def slow(machine: Machine) -> Iterator[None]:
    """What it sends waits in a queue, and is dropped when that is full."""
    queue = ("root", "tbf", "rate", "500kbit", "burst", "10kb", "latency", "300ms")
    sh("tc", "-n", machine.namespace, "qdisc", "add", "dev", "eth0", *queue)
    try:
        yield
    finally:
        sh("tc", "-n", machine.namespace, "qdisc", "del", "dev", "eth0", "root")


@contextmanager
def paused(machine: Machine) -> Iterator[None]:
    """Its node hangs."""
    assert machine.process is not None
    machine.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        machine.process.send_signal(signal.SIGCONT)


@contextmanager
def killed(machine: Machine) -> Iterator[None]:
    machine.kill()
    yield
    machine.start()


@contextmanager
def ended(machine: Machine) -> Iterator[None]:
    """Somebody asks its node to end."""
    machine.stop()
    yield
    machine.start()


@contextmanager
def misconfigured(machine: Machine) -> Iterator[None]:
    """Its configuration mixes up the addresses of a neighbour and of another region's node."""
    right = machine.config.read_text()
    network, region, _ = machine.address.rsplit(".", 2)
    node = machine.id % 3 + 1
    neighbour, stranger = (f"{network}.{it}.{node}" for it in (region, int(region) % 3 + 1))
    parts = (it.replace(stranger, neighbour) for it in right.split(neighbour))
    with killed(machine):
        machine.config.write_text(stranger.join(parts))
    try:
        yield
    finally:
        with killed(machine):
            machine.config.write_text(right)


@contextmanager
def few_files(machine: Machine) -> Iterator[None]:
    """Its node may open no more files, and take no more connections."""
    assert machine.process is not None
    pid = machine.process.pid
    before = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    opened = len(os.listdir(f"/proc/{pid}/fd"))
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (opened, before[1]))
    try:
        yield
    finally:
        resource.prlimit(pid, resource.RLIMIT_NOFILE, before)


@contextmanager
def full(*machines: Machine) -> Iterator[None]:
    """There is no room on their disks."""
    fillers = [it.disk / "filler" for it in machines]
    try:
        for filler in fillers:
            with filler.open("wb", buffering=0) as file, suppress(OSError):
                while file.write(bytes(1 << 20)):
                    pass
        yield
    finally:
        for filler in fillers:
            filler.unlink(missing_ok=True)


@contextmanager
def wrong_clock(machine: Machine, by: str) -> Iterator[None]:
    machine.move_clock(by)
    try:
        yield
    finally:
        machine.move_clock("+0")


@contextmanager
def damaged(machine: Machine, damage: Callable[[Path], None], which: float) -> Iterator[None]:
    """Its node finds a file changed when it starts again."""
    machine.kill()
    files = list(kinds_of_files(machine).values())
    damage(files[int(which * len(files))])
    yield
    machine.start()


def flip(file: Path) -> None:
    """One bit in the middle."""
    content = bytearray(file.read_bytes())
    if content:
        content[len(content) // 2] ^= 4
        file.write_bytes(content)


def truncate(file: Path) -> None:
    """The second half is gone."""
    os.truncate(file, file.stat().st_size // 2)


def zero(file: Path) -> None:
    """As a file system may leave it that lost power."""
    file.write_bytes(bytes(file.stat().st_size))


DAMAGES = (flip, truncate, zero)


def kinds_of_files(machine: Machine) -> dict[str, Path]:
    """The newest file of each kind in a node's data, by what all names of the kind have."""
    files = [it for it in machine.data.rglob("*") if it.is_file() and "damaged" not in str(it)]
    # A node that cannot read whose data it has leaves all of it alone, and says so.
    files = [it for it in files if it.name != "owner"]
    files.sort(key=lambda it: it.stat().st_mtime)
    return {re.sub(r"[0-9A-F]+", "N", str(it.relative_to(machine.data))): it for it in files}


# What happens between two regions.
BETWEEN = {
    "packets lost both ways": apart,
    "packets lost one way": dropped,
    "every fifth packet lost": partial(dropped, part=20),
}
# What happens to any machine.
ANYWHERE = {
    "slow": slow,
    "hung": paused,
    "killed": killed,
    "asked to end": ended,
    "disk full": full,
    "no more files": few_files,
}
# What a region gets over if it happens to one of its machines at a time.
ONCE = {
    "wrong address": misconfigured,
    "clock ahead": partial(wrong_clock, by="+40d"),
    "clock behind": partial(wrong_clock, by="-3d"),
    **{
        f"{damage.__name__} {which:.0%}": partial(damaged, damage=damage, which=which)
        for damage in DAMAGES
        for which in (0.0, 0.3, 0.6, 0.9)
    },
}
