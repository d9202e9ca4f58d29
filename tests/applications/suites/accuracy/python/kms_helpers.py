"""Clients, polling and retries."""

import random
import time
from collections.abc import Callable, Collection
from functools import cache
from typing import Any

import boto3
from botocore import exceptions
from botocore.config import Config

PRIMARY = "us-west-2"
REPLICAS = ("us-east-1", "eu-west-1")
REGIONS = (PRIMARY, *REPLICAS)
TIMEOUT_SECONDS = 15 * 60
AWS_ERRORS = (exceptions.ClientError, exceptions.BotoCoreError)
NOT_VISIBLE = ("NotFoundException",)
NOT_READY = (*NOT_VISIBLE, "KMSInvalidStateException")


@cache
def client(region: str) -> Any:
    config = Config(retries={"total_max_attempts": 1}, connect_timeout=5, read_timeout=20)
    return boto3.client("kms", region_name=region, config=config)


def error_code(error: Exception) -> str:
    if isinstance(error, exceptions.ClientError):
        return str(error.response["Error"]["Code"])
    return ""


def is_transient(error: Exception) -> bool:
    if isinstance(error, exceptions.ClientError):
        status = int(error.response["ResponseMetadata"]["HTTPStatusCode"])
        return status >= 500 or error_code(error) in (
            "ThrottlingException",
            "KMSInternalException",
            "DependencyTimeoutException",
            "KeyUnavailableException",
        )
    return isinstance(
        error,
        (exceptions.ConnectionError, exceptions.HTTPClientError, exceptions.IncompleteReadError),
    )


def retry(action: Callable[[], Any], also: Collection[str] = ()) -> Any:
    """Repeat an action after transient errors and after the error codes in `also`."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    delay = 2.0
    while True:
        try:
            return action()
        except AWS_ERRORS as error:
            retryable = is_transient(error) or error_code(error) in also
            if not retryable or time.monotonic() >= deadline:
                raise
        time.sleep(delay + random.random())
        delay = min(delay * 2, 20)


def poll(check: Callable[[], Any], what: str) -> Any:
    """Return the first truthy result of `check`."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not (result := check()):
        if time.monotonic() >= deadline:
            raise TimeoutError(f"timed out waiting for {what}")
        time.sleep(5)
    return result


def call(region: str, operation: str, also: Collection[str] = NOT_VISIBLE, **params: Any) -> Any:
    return retry(lambda: getattr(client(region), operation)(**params), also)


def list_all(region: str, operation: str, field: str, **params: Any) -> list[Any]:
    items: list[Any] = []
    while True:
        page = call(region, operation, **params)
        items.extend(page[field])
        if not page.get("Truncated"):
            return items
        params["Marker"] = page["NextMarker"]
