"""Loads Meridian's plugins with botocore, grpc and pytest, and runs the user's sitecustomize.

Every Python process of the command runs this file, so it imports as little as possible.
"""

from __future__ import annotations

import os
import sys
from importlib.machinery import ModuleSpec, PathFinder

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Sequence
    from typing import Any

DIRECTORY = os.path.dirname(os.path.abspath(__file__))
IS_TRACED = "MERIDIAN_TEST_EVENTS" in os.environ
# For a module, the plugin and its function that patches it.
PATCHES = {
    "aiobotocore.endpoint": ("meridian_botocore", "patch_async_endpoint"),
    "aiobotocore.retries.adaptive": ("meridian_botocore", "patch_rate_limiter"),
    "asyncio.base_events": ("meridian_concurrency", "patch_event_loop"),
    "behave.runner": ("meridian_unsupported", "patch_runner"),
    "botocore.client": ("meridian_botocore", "patch_client"),
    "botocore.endpoint": ("meridian_botocore", "patch_endpoint"),
    "botocore.retries.adaptive": ("meridian_botocore", "patch_rate_limiter"),
    "concurrent.futures.thread": ("meridian_concurrency", "patch_thread_pool"),
    "grpc._channel": ("meridian_grpc", "announce_requests"),
    "grpc.aio._channel": ("meridian_grpc", "announce_requests"),
    "nose2.result": ("meridian_unsupported", "patch_runner"),
    "robot.running.suiterunner": ("meridian_unsupported", "patch_runner"),
    "unittest.result": ("meridian_unsupported", "patch_runner"),
}
TRACED_MODULES = ("_pytest.config", *PATCHES) if IS_TRACED else ()
CLOCK_MODULES: set[str] = set()


def after_import(module: Any) -> None:
    if module.__name__ == "_pytest.config":
        # PYTEST_PLUGINS would break a child process that has another PYTHONPATH.
        module.default_plugins += ("meridian_pytest",)
    elif module.__name__ == "botocore.handlers":
        import meridian_moto
        import meridian_moto_iam

        meridian_moto.install()
        meridian_moto_iam.install(meridian_moto.on_new_client)
    elif module.__name__ == "tox.plugin.manager":
        import meridian_tox

        meridian_tox.install(module.MANAGER)
    else:
        plugin, function = PATCHES[module.__name__]
        try:
            getattr(__import__(plugin), function)(module)
        except AttributeError as error:
            reason = f"the plugin for Python does not fit {module.__name__}: {error}"
            meridian_events.write("check", missing={"calls": reason})


class ImportHook:
    MODULES = ("botocore.handlers", "tox.plugin.manager", *TRACED_MODULES)

    def find_spec(
        self, name: str, path: Sequence[str] | None, target: Any = None
    ) -> ModuleSpec | None:
        is_patched = name in self.MODULES or name in CLOCK_MODULES
        spec = PathFinder.find_spec(name, path) if is_patched else None
        if spec is None:
            return None
        loader: Any = spec.loader
        execute = loader.exec_module

        def exec_module(module: Any) -> None:
            # The clock's patches are innermost, so they see the IDs that tracing adds to requests.
            if module.__name__ == name and name in CLOCK_MODULES:
                meridian_clock.load(module, execute)
            else:
                execute(module)
            if module.__name__ == name and name in self.MODULES:
                after_import(module)

        loader.exec_module = exec_module
        return spec


def run_shadowed_sitecustomize() -> None:
    # Only later entries: in a nested run, an earlier one is another copy of this file.
    paths = [os.path.abspath(it) for it in sys.path]
    others = [it for it in paths[paths.index(DIRECTORY) :] if it != DIRECTORY]
    spec = PathFinder.find_spec("sitecustomize", others)
    if spec is not None and spec.loader is not None:
        from importlib.util import module_from_spec

        module = sys.modules["sitecustomize"] = module_from_spec(spec)
        spec.loader.exec_module(module)


if IS_TRACED:
    import meridian_events  # It reads the environment before a test can change that.

if os.environ.get("MERIDIAN_CLOCK"):
    import meridian_clock

    if meridian_clock.install():
        CLOCK_MODULES.update(meridian_clock.PATCHES)

sys.meta_path.insert(0, ImportHook())
run_shadowed_sitecustomize()
