"""Points the application's own AWS clients at a cluster, and restores the environment later."""

from __future__ import annotations

import copy
import functools
import os
import tempfile
from collections.abc import Iterator, Mapping, MutableMapping
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

import boto3  # type: ignore[import-untyped]
import botocore.handlers  # type: ignore[import-untyped]
import botocore.hooks  # type: ignore[import-untyped]
import botocore.loaders  # type: ignore[import-untyped]
import botocore.session  # type: ignore[import-untyped]

from meridian_kms.command import MeridianError, run_json

# Values of environment variables. None means unset.
Variables = Mapping[str, "str | None"]


class _Printed(dict[str, "str | None"]):
    """Variables that remember the document of `meridian env` that they come from."""

    document: Mapping[str, Any]


@dataclass(eq=False)
class _Override:
    values: Variables
    previous: dict[str, str | None]
    previous_session: Any


# Oldest first. They may end in any order.
_overrides: list[_Override] = []


def assign(target: MutableMapping[str, str], values: Variables) -> None:
    for name, value in values.items():
        if value is None:
            target.pop(name, None)
        else:
            target[name] = value


def user_environment() -> dict[str, str]:
    """The environment without what this package has changed in it."""
    environment = dict(os.environ)
    for override in reversed(_overrides):
        ours = [name for name, value in override.values.items() if environment.get(name) == value]
        assign(environment, {name: override.previous[name] for name in ours})
    return environment


def user_credentials() -> tuple[str | None, ...]:
    """Access key, secret and token of the environment, unless this package has put them there."""
    names = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")
    user = user_environment()
    source = os.environ if os.environ.get(names[0]) == user.get(names[0]) else user
    return tuple(source.get(name) for name in names)


def variables_of(document: Mapping[str, Any]) -> Variables:
    """Reads the `set` and `unset` that `meridian env` prints."""
    variables = _Printed({**dict.fromkeys(document["unset"]), **document["set"]})
    variables.document = document
    return variables


def only_kms(variables: Variables) -> Variables:
    """Those that take KMS calls to the cluster, without those that replace the user's account."""
    if isinstance(variables, _Printed):
        if "real_aws" not in variables.document:
            raise MeridianError("the real-AWS option needs a newer `meridian` program")
        return variables_of(variables.document["real_aws"])
    # The names are the same for every endpoint.
    settings = AwsSettings("http://127.0.0.1", "us-east-1")
    names = only_kms(settings.variables())
    settings.remove_files()
    return {
        name: it for name, it in variables.items() if name in names or name.startswith("MERIDIAN_")
    }


class AwsSettings:
    """What `meridian env` returns for one endpoint, and the files that it writes."""

    def __init__(self, endpoint: str, region: str) -> None:
        self._arguments = ["env", f"--endpoint={endpoint}", f"--region={region}"]
        self._cached: dict[frozenset[tuple[str, str]], Variables] = {}
        self._directories: list[tempfile.TemporaryDirectory[str]] = []

    def variables(self) -> Variables:
        """Runs the command again only if the user's AWS settings have changed."""
        user = user_environment()
        prefixes = ("AWS_", "HOME", "NO_PROXY")
        inputs = frozenset(it for it in user.items() if it[0].upper().startswith(prefixes))
        if inputs not in self._cached:
            directory = tempfile.TemporaryDirectory(prefix="meridian-")
            self._directories.append(directory)
            document = run_json([*self._arguments, f"--directory={directory.name}"], user)
            self._cached[inputs] = variables_of(document)
        return self._cached[inputs]

    def remove_files(self) -> None:
        self._cached.clear()
        while self._directories:
            self._directories.pop().cleanup()


@contextmanager
def overridden(values: Variables) -> Iterator[None]:
    """Sets variables, and replaces boto3's default session, which caches credentials and files."""
    previous = {name: os.environ.get(name) for name in values}
    override = _Override(values, previous, boto3.DEFAULT_SESSION)
    _overrides.append(override)
    try:
        assign(os.environ, values)
        boto3.DEFAULT_SESSION = _new_session(override.previous_session)
        yield
    finally:
        _end(override)


def _end(override: _Override) -> None:
    later = _overrides[_overrides.index(override) + 1 :]
    _overrides.remove(override)
    for name, value in override.previous.items():
        heir = next((it for it in later if name in it.values), None)
        if heir:
            heir.previous[name] = value
        else:
            assign(os.environ, {name: value})
    if later:
        later[0].previous_session = override.previous_session
    else:
        boto3.DEFAULT_SESSION = override.previous_session


def _new_session(previous: Any) -> Any:
    # Keeps a region that `boto3.setup_default_session` was given.
    default = os.environ.get("AWS_DEFAULT_REGION")
    region = previous.region_name if previous and default else default
    loader = _shared_loader(os.environ.get("AWS_DATA_PATH"))
    handlers = copy.copy(_builtin_handlers(tuple(botocore.handlers.BUILTIN_HANDLERS)))
    core = botocore.session.Session(event_hooks=handlers, include_builtin_handlers=False)
    core.register_component("data_loader", loader)
    session = boto3.Session(
        botocore_session=core, region_name=None if region == default else region
    )
    # Each session appends boto3's own folder again.
    loader.search_paths[:] = dict.fromkeys(loader.search_paths)
    return session


@functools.lru_cache(maxsize=1)
def _builtin_handlers(_current: tuple[Any, ...]) -> Any:
    """Registering them is most of the time that a new session takes. moto adds to their list."""
    handlers = botocore.hooks.HierarchicalEmitter()
    botocore.session.Session(event_hooks=handlers)
    return handlers


@functools.cache
def _shared_loader(data_path: str | None) -> Any:
    """Loading AWS's service models for each session would take longer than resetting a cluster."""
    return botocore.loaders.create_loader(data_path)
