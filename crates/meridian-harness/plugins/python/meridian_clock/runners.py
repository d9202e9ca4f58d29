"""Keeps test runners in real time, without letting them prevent jumps. Also a pytest plugin.

PYTEST_DONT_REWRITE: pytest would warn that this module is already imported.
"""

from __future__ import annotations

import sys
from typing import Any

from .activity import NO_IO, current
from .clocks import REAL, keep_real_time
from .patching import wrap
from .process import process


def disconnect_in_main(module: Any) -> None:
    """Such a process runs no code of the application, and would always count as running."""

    @wrap(module, "main")
    def main(original: Any, *arguments: Any, **options: Any) -> Any:
        process.connection.shut_down()
        return original(*arguments, **options)


def add_pytest_plugin(module: Any) -> None:
    module.default_plugins += (__name__,)


def patch_pytest_timing(module: Any) -> None:
    for name in ("perf_counter", "sleep", "time"):
        setattr(module, name, REAL[name])


def pytest_plugin_registered(plugin: object) -> None:
    # pytest's own import hook loads its plugins, so that of sitecustomize does not see them.
    if plugin is sys.modules.get("pytest_timeout"):
        keep_real_time(plugin)
    elif type(plugin).__module__ == "xdist.dsession":
        process.connection.shut_down()


def pytest_runtest_logstart() -> None:
    """A test does not wait for the I/O of the one before it."""
    current.activity, current.call_site = NO_IO, None
