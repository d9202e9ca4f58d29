"""Classifies a value that the application returned, without running any of the user's code."""

from __future__ import annotations

import contextlib
import re
from collections import deque
from itertools import islice
from types import FunctionType, GetSetDescriptorType, MemberDescriptorType, ModuleType
from typing import Any

DEPTH_MAX = 4
VALUES_MAX = 2000
TEXT_MAX = 10_000
COLLECTIONS = (list, tuple, set, frozenset, deque)
FAILURE_NAME = re.compile(r"(^|_)(err|errors?|failed|failures?|skipped|exceptions?)(_|$)")
SETTING_NAME = re.compile(r"(^|_)(max|on|ignore|handlers?)(_|$)")
SUCCESS_NAME = re.compile(r"(is_)?(ok|success|successful|succeeded)")
STATUS_NAME = re.compile(r"(status|code)$")


def is_a(value: object, *types: type) -> bool:
    """isinstance would read `__class__`, which is a property of lazy proxies."""
    return issubclass(type(value), types)


def classify(value: Any, error_texts: set[str]) -> str | None:
    if value is None:
        return "nothing"
    if value is False:
        return "false"
    try:
        if is_error_status(value) or contains_failure(value, error_texts):
            return "failure"
    except RuntimeError:
        # Another thread has changed a collection.
        return None
    if is_a(value, int, float, bytes, bytearray, list, set, frozenset, deque):
        return "plain"
    return "plain" if is_a(value, dict, tuple) and is_empty(value) else "other"


def contains_failure(outermost: object, error_texts: set[str]) -> bool:
    level = [("", outermost)]
    for _ in range(DEPTH_MAX + 1):
        if any(is_failure(name, value, error_texts) for name, value in level):
            return True
        level = list(islice((it for _, value in level for it in members(value)), VALUES_MAX))
    return False


def is_failure(name: str, value: Any, error_texts: set[str]) -> bool:
    name = re.sub(r"(?<=[a-z])(?=[A-Z])|\W", "_", name).lower().strip("_")
    if is_a(value, BaseException):
        return True
    if FAILURE_NAME.search(name) and not SETTING_NAME.search(name) and not is_empty(value):
        return True
    if SUCCESS_NAME.fullmatch(name) and value is False:
        return True
    if STATUS_NAME.search(name) and is_error_status(value):
        return True
    if type(value) is bytes:
        value = value[:TEXT_MAX].decode("latin-1")
    if type(value) is str:
        if STATUS_NAME.search(name) and FAILURE_NAME.fullmatch(value.lower()):
            return True
        return any(it in value[:TEXT_MAX] for it in error_texts)
    if is_a(value, tuple) and tuple.__len__(value) in (2, 3):
        first, second, *rest = tuple.__iter__(value)
        has_message = not rest and is_a(second, str) and not is_empty(second)
        is_pair = (first is None or first is False) and has_message
        return is_pair or is_error_status(first) or is_error_status(second)
    return False


def is_error_status(value: Any) -> bool:
    return is_a(value, int) and int.__int__(value) in (429, *range(500, 512))


def is_empty(value: Any) -> bool:
    base: Any
    for base in (str, bytes, dict, *COLLECTIONS):
        if is_a(value, base):
            return not base.__len__(value)
    return value is None or callable(value) or (type(value) in (bool, int, float) and not value)


def members(value: Any) -> list[tuple[str, object]]:
    """Items and stored attributes, with their names if they have any."""
    if is_a(value, dict):
        items = islice(dict.items(value), VALUES_MAX)
        return [(key if type(key) is str else "", it) for key, it in items]
    classes = [vars(it) for it in type(value).__mro__]
    base: Any
    for base in COLLECTIONS:
        if is_a(value, base):
            fields = (it["_fields"] for it in classes if type(it.get("_fields")) is tuple)
            names = dict(enumerate(next(fields, ())))
            values = enumerate(islice(base.__iter__(value), VALUES_MAX))
            return [(names.get(index, ""), it) for index, it in values]
    # An SDK client has members with names such as `exceptions`, and a request has `wsgi.errors`.
    package = str(classes[0].get("__module__")).split(".")[0]
    is_library = package in ("botocore", "aiobotocore", "boto3", "grpc", "logging")
    if is_library or is_a(value, type, ModuleType, FunctionType):
        return []
    found: list[tuple[str, object]] = []
    for name, slot in (it for attributes in classes for it in attributes.items()):
        with contextlib.suppress(AttributeError, TypeError):
            if name == "__dict__" and is_a(slot, GetSetDescriptorType, MemberDescriptorType):
                found += members(slot.__get__(value))
            elif is_a(slot, MemberDescriptorType):
                found.append((name, slot.__get__(value)))
    return [it for it in found if it[0].strip("_") not in ("request", "wsgi_request", "client")]
