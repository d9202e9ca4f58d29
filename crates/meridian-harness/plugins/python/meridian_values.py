"""Classifies a value that the application returned, without running any of the user's code.

../node/values.cjs has the same rules. tests/applications/value_cases.py tests both.
"""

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
WORD_BOUNDARY = re.compile(r"(?<=[a-z])(?=[A-Z])|\W")
FAILURE_WORD = re.compile(r"err|errors?|failed|failures?|skipped|exceptions?", re.IGNORECASE)
SETTING_NAME = re.compile(r"(^|_)(max|on|ignore|handlers?)(_|$)")
SUCCESS_NAME = re.compile(r"(is_)?(ok|success|successful|succeeded)")
# Most codes, such as a postal code, say nothing about the outcome of a call.
STATUS_NAME = re.compile(r"(status|(^|status|(^|_)(http|response|result|return))_?code)$")


def is_a(value: object, *types: type) -> bool:
    """isinstance would read `__class__`, which is a property of lazy proxies."""
    return issubclass(type(value), types)


def classify(value: Any, error_texts: set[str]) -> str | None:
    if value is None:
        return "nothing"
    if value is False:
        return "false"
    try:
        if contains_failure(value, error_texts):
            return "failure"
    except RuntimeError:
        # Another thread has changed a collection.
        return None
    if is_a(value, int, float, bytes, bytearray, list, set, frozenset, deque):
        return "plain"
    return "plain" if is_a(value, dict, tuple) and is_empty(value) else "other"


def contains_failure(outermost: object, error_texts: set[str]) -> bool:
    # A function may return its status by itself.
    level = [("status", outermost)]
    for _ in range(DEPTH_MAX + 1):
        if any(is_failure(name, value, error_texts) for name, value in level):
            return True
        level = list(islice((it for _, value in level for it in members(value)), VALUES_MAX))
    return False


def is_failure(name: str, value: Any, error_texts: set[str]) -> bool:
    if is_a(value, BaseException):
        return True
    words = WORD_BOUNDARY.sub("_", name).lower().split("_")
    name = "_".join(filter(None, words))
    names_failure = any(map(FAILURE_WORD.fullmatch, words)) and not SETTING_NAME.search(name)
    if names_failure and not is_empty(value):
        return True
    if value is False:
        return bool(SUCCESS_NAME.fullmatch(name))
    if is_a(value, tuple):
        return is_failure_tuple(value)
    text = text_of(value)
    if STATUS_NAME.search(name) and (is_error_status(value) or FAILURE_WORD.fullmatch(text)):
        return True
    return any(it in text for it in error_texts)


def is_failure_tuple(value: tuple[object, ...]) -> bool:
    """No result with a message, or a body with an error status and perhaps headers."""
    if tuple.__len__(value) not in (2, 3):
        return False
    first, second, *rest = tuple.__iter__(value)
    has_message = not rest and is_a(second, str) and not is_empty(second)
    if (first is None or first is False) and has_message:
        return True
    # Two numbers are counts or sizes.
    are_numbers = all(type(it) in (int, float) for it in (first, second))
    return (is_error_status(first) or is_error_status(second)) and not are_numbers


def is_error_status(value: Any) -> bool:
    number = int.__int__(value) if is_a(value, int) else value
    return type(number) in (int, float) and number in (429, *range(500, 512))


def text_of(value: Any) -> str:
    """The beginning of a string or of bytes. Empty for other values."""
    if type(value) in (bytes, bytearray):
        return str(value[:TEXT_MAX], "latin-1")
    return str.__getitem__(value, slice(TEXT_MAX)) if is_a(value, str) else ""


def is_empty(value: Any) -> bool:
    base: Any
    for base in (str, bytes, bytearray, dict, *COLLECTIONS):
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
