"""A plugin for tox 4 that gives the tests Meridian's variables, whatever `pass_env` says."""

from __future__ import annotations

import os
from typing import Any

import pluggy


@pluggy.HookimplMarker("tox")
def tox_before_run_commands(tox_env: Any) -> None:
    variables = tox_env.environment_variables
    for name in os.environ.get("MERIDIAN_PASS_ENV", "").split(","):
        if name in os.environ:
            variables.setdefault(name, os.environ[name])
    # Many projects set their own in `set_env`.
    own = variables.get("PYTHONPATH", "")
    if own != os.environ.get("PYTHONPATH"):
        paths = [os.environ.get("MERIDIAN_PYTHONPATH"), own]
        variables["PYTHONPATH"] = os.pathsep.join(filter(None, paths))
