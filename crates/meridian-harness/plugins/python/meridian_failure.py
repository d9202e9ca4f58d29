"""The `details` and `category` of the error that failed a test."""

from __future__ import annotations

import subprocess
from opcode import opname
from typing import Any

from meridian_stack import is_test_file, project_file

# By package and name, since the packages may not be installed.
CONNECTION_ERRORS = {"botocore.ConnectionError", "botocore.HTTPClientError"}
DEADLINE_ERRORS = {
    "asyncio.CancelledError",
    "asyncio.TimeoutError",
    "builtins.TimeoutError",
    "concurrent.TimeoutError",
    "subprocess.TimeoutExpired",
    "trio.TooSlowError",
}
PROGRAMMING_ERRORS = {
    "botocore.ParamValidationError",
    "builtins.AttributeError",
    "builtins.IndexError",
    "builtins.KeyError",
    "builtins.NameError",
    "builtins.RecursionError",
    "builtins.StopIteration",
    "builtins.TypeError",
    "builtins.UnboundLocalError",
    "builtins.ZeroDivisionError",
}
GRPC_CATEGORIES = {"UNAVAILABLE": "connection", "DEADLINE_EXCEEDED": "deadline"}


def type_names(error: BaseException) -> list[str]:
    return [f"{it.__module__.split('.')[0]}.{it.__name__}" for it in type(error).__mro__]


def group_members(error: BaseException) -> list[BaseException]:
    members = getattr(error, "exceptions", None)
    is_group = isinstance(members, (list, tuple))
    return [it for it in members or () if isinstance(it, BaseException)] if is_group else []


def with_causes(outermost: BaseException) -> list[BaseException]:
    errors = [outermost]
    for error in errors:
        for cause in (error.__cause__ or error.__context__, *group_members(error)):
            if cause is not None and all(cause is not it for it in errors):
                errors.append(cause)
    return errors


def grpc_status(error: Any) -> tuple[str, str] | None:
    """The name of the code, and the message."""
    names = type_names(error)
    if names[0].startswith("grpc.") and "grpc.RpcError" in names[1:]:
        return error.code().name, error.details()
    return None


def describe(outermost: BaseException, stderr: str) -> str:
    """An error and its causes, outermost first."""
    lines: list[str] = []
    for error in with_causes(outermost):
        if status := grpc_status(error):
            # The first line of its own text says nothing.
            lines.append(f"RpcError: {status[0]}: {status[1]}")
        lines.append(f"{type(error).__name__}: {error}")
        response = getattr(error, "response", None)
        if isinstance(response, dict):
            lines.append(f"request ID {response.get('ResponseMetadata', {}).get('RequestId')}")
        if isinstance(error, subprocess.CalledProcessError):
            lines.append(str(error.stderr or error.output or stderr))
    return "\n".join(lines)


def categorize(error: BaseException) -> str:
    if "builtins.BaseExceptionGroup" in type_names(error):
        return categorize(group_members(error)[0])
    in_test, is_deliberate = where_raised(error)
    is_mistake = type_names(error)[0] in PROGRAMMING_ERRORS
    if isinstance(error, AssertionError):
        return "assertion"
    # A ValueError comes from unpacking too few results, for example.
    if in_test and (is_mistake or type(error) is ValueError):
        return "assertion"
    if is_mistake and not is_deliberate:
        return "crash"
    for cause in with_causes(error):
        if CONNECTION_ERRORS.intersection(type_names(cause)):
            return "connection"
        if DEADLINE_ERRORS.intersection(type_names(cause)):
            return "deadline"
        if status := grpc_status(cause):
            return GRPC_CATEGORIES.get(status[0], "error")
    return "error"


def where_raised(error: BaseException) -> tuple[bool, bool]:
    """Whether the innermost project frame is a test's, and whether it is at a `raise` statement."""
    in_test, is_deliberate = True, False
    entry = error.__traceback__
    while entry is not None:
        code = entry.tb_frame.f_code
        if file := project_file(code.co_filename):
            in_test = is_test_file(file)
            is_deliberate = opname[code.co_code[entry.tb_lasti]] == "RAISE_VARARGS"
        entry = entry.tb_next
    return in_test, is_deliberate
