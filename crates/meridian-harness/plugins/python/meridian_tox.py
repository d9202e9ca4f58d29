"""Makes tox 4 give the tests Meridian's variables, whatever `pass_env` says."""

from __future__ import annotations

import os
from typing import Any


def install(manager: Any) -> None:
    """A plugin would need an entry point, which `pip freeze` would list in every environment."""
    run_hooks = manager.tox_before_run_commands

    def before_run_commands(tox_env: Any) -> None:
        restore_variables(tox_env)
        run_hooks(tox_env)

    manager.tox_before_run_commands = before_run_commands


def restore_variables(tox_env: Any) -> None:
    variables = tox_env.environment_variables
    for name in os.environ.get("MERIDIAN_PASS_ENV", "").split(","):
        if name in os.environ:
            variables.setdefault(name, os.environ[name])
    # Many projects set their own in `set_env`.
    own = variables.get("PYTHONPATH", "")
    if own != os.environ.get("PYTHONPATH"):
        paths = [os.environ.get("MERIDIAN_PYTHONPATH"), own]
        variables["PYTHONPATH"] = os.pathsep.join(filter(None, paths))
