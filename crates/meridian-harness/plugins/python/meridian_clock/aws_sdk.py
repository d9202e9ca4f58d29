"""Observes the requests of botocore and aiobotocore, and keeps their signatures valid."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from . import activity
from .activity import INVOCATION_ID, OTHER_IO, current, in_kms_request
from .clocks import uses_real_date
from .patching import wrap
from .process import process

SERVICES = ("kms", "sts", "iam")


@contextmanager
def sending(endpoint: Any, request: Any) -> Iterator[None]:
    is_kms = endpoint._endpoint_prefix in SERVICES
    sent = activity.of_request(request.headers.get(INVOCATION_ID)) if is_kms else OTHER_IO
    before = current.activity
    in_kms_request.set(is_kms)
    try:
        with process.running():
            yield
    finally:
        in_kms_request.set(False)
        # This discards the request's own socket I/O.
        current.activity = before.then(sent)


def patch_endpoint(module: Any) -> None:
    @wrap(module.Endpoint, "_do_get_response")
    def send(original: Any, self: Any, request: Any, *arguments: Any, **options: Any) -> Any:
        with sending(self, request):
            return original(self, request, *arguments, **options)


def patch_async_endpoint(module: Any) -> None:
    @wrap(module.AioEndpoint, "_do_get_response")
    async def send(original: Any, self: Any, request: Any, *arguments: Any, **options: Any) -> Any:
        with sending(self, request):
            return await original(self, request, *arguments, **options)


def patch_signers(module: Any) -> None:
    """Other services accept only the real date, and the cluster accepts it too."""

    def sign(original: Any, *arguments: Any, **options: Any) -> Any:
        token = uses_real_date.set(True)
        try:
            return original(*arguments, **options)
        finally:
            uses_real_date.reset(token)

    for signer in vars(module).values():
        if isinstance(signer, type) and "add_auth" in vars(signer):
            wrap(signer, "add_auth")(sign)
