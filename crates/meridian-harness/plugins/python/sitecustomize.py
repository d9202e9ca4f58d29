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
GRPC_CHANNELS = ("grpc._channel", "grpc.aio._channel")
IS_TRACED = "MERIDIAN_TEST_EVENTS" in os.environ
TRACED_MODULES = ("_pytest.config", "botocore.endpoint", *GRPC_CHANNELS) if IS_TRACED else ()


def after_import(module: Any) -> None:
    if module.__name__ == "_pytest.config":
        # PYTEST_PLUGINS would break a child process that has another PYTHONPATH.
        module.default_plugins += ("meridian_pytest",)
    elif module.__name__ == "botocore.handlers":
        import meridian_moto

        meridian_moto.install()
        if IS_TRACED:
            import meridian_botocore

            meridian_botocore.announce_requests(module)
    elif module.__name__ == "botocore.endpoint":
        import meridian_botocore

        meridian_botocore.skip_backoff(module)
    elif module.__name__ == "tox.plugin.manager":
        import meridian_tox

        meridian_tox.install(module.MANAGER)
    elif module.__name__ in GRPC_CHANNELS:
        import meridian_grpc

        meridian_grpc.announce_requests(module)


class ImportHook:
    MODULES = ("botocore.handlers", "tox.plugin.manager", *TRACED_MODULES)

    def find_spec(
        self, name: str, path: Sequence[str] | None, target: Any = None
    ) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in self.MODULES else None
        if spec is None:
            return None
        loader: Any = spec.loader
        execute = loader.exec_module

        def exec_module(module: Any) -> None:
            execute(module)
            if module.__name__ == name:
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
    import meridian_events  # noqa: F401  It reads the environment before a test can change that.

sys.meta_path.insert(0, ImportHook())
run_shadowed_sitecustomize()
