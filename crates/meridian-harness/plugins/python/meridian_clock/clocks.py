"""Adds the skipped time to the clocks of `time` and `datetime`."""

from __future__ import annotations

import sys
import time
from contextlib import contextmanager
from contextvars import ContextVar

from .patching import BuiltinClassMethod, ModuleProxy, require, set_attribute, wrap
from .process import process

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from typing import Any

REAL = dict(vars(time))
MONOTONIC_CLOCKS = {
    REAL.get(f"CLOCK_{it}") for it in ("BOOTTIME", "MONOTONIC", "MONOTONIC_RAW", "UPTIME_RAW")
}

uses_real_date = ContextVar("uses_real_date", default=False)
# The owner, name and original of each attribute that `install` has replaced.
originals: list[tuple[Any, str, Any]] = []


def is_time_machine_active() -> bool:
    module = sys.modules.get("time_machine")
    return module is not None and any(
        getattr(module, it, None) for it in ("traveller_stack", "coordinates_stack")
    )


def wall_offset_ms() -> int:
    return 0 if uses_real_date.get() or is_time_machine_active() else process.skipped_ms


def clock_offset_ms(clock: int) -> int:
    if clock == time.CLOCK_REALTIME:
        return wall_offset_ms()
    return process.skipped_ms if clock in MONOTONIC_CLOCKS else 0


def wall_time() -> float:
    return float(REAL["time"]() + wall_offset_ms() / 1000)


def install() -> None:
    add_offset("time", wall_offset_ms)
    add_offset("monotonic", lambda: process.skipped_ms)
    add_offset("perf_counter", lambda: process.skipped_ms)
    add_offset("clock_gettime", clock_offset_ms)
    patch_calendar_functions()
    originals.extend((time, name, it) for name, it in REAL.items() if vars(time)[name] is not it)
    patch_datetime()


def add_offset(name: str, offset_ms: Callable[..., int]) -> None:
    wrap(time, name)(lambda read, *clock: read(*clock) + offset_ms(*clock) / 1000)
    wrap(time, f"{name}_ns")(lambda read, *clock: read(*clock) + offset_ms(*clock) * 1_000_000)


def patch_calendar_functions() -> None:
    @wrap(time, "gmtime", "localtime", "ctime")
    def convert(original: Any, seconds: float | None = None) -> Any:
        return original(wall_time() if seconds is None else seconds)

    @wrap(time, "asctime")
    def asctime(original: Any, *moment: Any) -> Any:
        return original(*(moment or [REAL["localtime"](wall_time())]))

    @wrap(time, "strftime")
    def strftime(original: Any, pattern: str, *moment: Any) -> Any:
        return original(pattern, *(moment or [REAL["localtime"](wall_time())]))


def patch_datetime() -> None:
    module = __import__("_datetime")
    date, datetime = module.date, module.datetime
    real_now, from_timestamp = vars(datetime)["now"], vars(datetime)["fromtimestamp"]

    def now(cls: Any, tz: Any = None) -> Any:
        return from_timestamp(cls, wall_time(), tz) if wall_offset_ms() else real_now(cls, tz)

    def utcnow(cls: Any) -> Any:
        if sys.version_info >= (3, 12):
            import warnings

            # The original would name this module, and so miss the project's warning filters.
            message = (
                "datetime.datetime.utcnow() is deprecated and scheduled for removal in a future "
                "version. Use timezone-aware objects to represent datetimes in UTC: "
                "datetime.datetime.now(datetime.UTC)."
            )
            warnings.warn(message, DeprecationWarning, stacklevel=2)
        return now(cls, module.timezone.utc).replace(tzinfo=None)

    def today(cls: Any) -> Any:
        return cls.fromtimestamp(time.time())

    methods: list[tuple[Any, Any]] = [(datetime, now), (datetime, utcnow), (date, today)]
    for owner, method in methods:
        name = method.__name__
        method.__module__, method.__qualname__ = "datetime", f"{owner.__name__}.{name}"
        originals.append((owner, name, vars(owner)[name]))
        set_attribute(owner, name, BuiltinClassMethod(owner, method))
        # An interpreter may ignore the write to an immutable type.
        require(getattr(owner, name), "__wrapped__")


def keep_real_time(module: Any) -> None:
    """For a module that has `import time`."""
    if hasattr(module, "time"):
        module.time = ModuleProxy(time, **REAL)


@contextmanager
def unpatched() -> Iterator[None]:
    """time-machine overwrites pointers in these functions, and assumes that they are in C."""
    patched = [(owner, name, vars(owner)[name]) for owner, name, _ in originals]
    for attribute in originals:
        set_attribute(*attribute)
    try:
        yield
    finally:
        for attribute in patched:
            set_attribute(*attribute)


def patch_time_machine(module: Any) -> None:
    # It hides the real date, and its own clock would not follow a jump.
    process.running_checks.append(is_time_machine_active)

    @wrap(module, "patch", "patch_if_needed", "unpatch")
    def with_original_clocks(original: Any, *arguments: Any) -> Any:
        with unpatched():
            return original(*arguments)
