"""Lets in-process moto serve every service except KMS.

moto recognizes a service by AWS's host name, and Meridian gives all clients its own endpoint. While
moto is active, a request is therefore built for AWS's host. Its URL is changed back once moto has
seen it, so whatever moto does not answer still goes to Meridian.

The `meridian` program embeds this file as `meridian_moto`. It must not import the package.
"""

from __future__ import annotations

import functools
import os
import re
import sys
from typing import Any
from urllib.parse import urlsplit

from botocore.auth import SigV4Auth  # type: ignore[import-untyped]
from botocore.client import BaseClient  # type: ignore[import-untyped]
from botocore.credentials import Credentials  # type: ignore[import-untyped]

# What moto puts into AWS_ACCESS_KEY_ID, in its newer and older versions.
MOTO_ACCESS_KEYS = ("FOOBARKEY", "foobar_key")
SIGNATURE_SCOPE = re.compile(r"Credential=([^/]+)/\d+/([^/]+)/([^/]+)/")


class Router:
    """The state of one process."""

    def __init__(self) -> None:
        # A session caches its config file, and with it the endpoint of an earlier test.
        self.endpoints: set[str | None] = set()
        identities = os.environ.get("MERIDIAN_IDENTITIES")
        self.cluster_has_identities = identities == "defined"
        self.own_services = ("kms", "sts", "iam") if self.cluster_has_identities else ("kms",)
        # None until the first KMS request decides it, so that all keys are in one account.
        self.uses_moto_account: bool | None = None if identities == "unused" else False
        self.credentials = environment_credentials()
        self.marker_file = os.environ.get("MERIDIAN_MOTO_USED")

    def add_client(self, client: Any) -> None:
        self.endpoints.add(os.environ.get("MERIDIAN_ENDPOINT"))
        if client.meta.endpoint_url not in self.endpoints:
            return
        if client.meta.service_model.service_name in self.own_services:
            client.meta.events.register_last("request-created", self.choose_credentials)
        else:
            MockedClient(client.meta)

    def choose_credentials(self, request: Any, **_: object) -> None:
        scope = SIGNATURE_SCOPE.search(request.headers.get("Authorization", ""))
        if not scope or is_pinned(request.context):
            return
        access_key, region, service = scope.groups()
        if self.uses_moto_account is None:
            self.uses_moto_account = is_moto_active()
        if self.marker_file and is_moto_active():
            self.create_marker_file(self.marker_file)
        # An access key of twelve digits selects that account.
        if self.uses_moto_account and not re.fullmatch(r"\d{12}", access_key):
            sign(request, Credentials(moto_account(access_key), "test"), service, region)
        elif self.cluster_has_identities and access_key in MOTO_ACCESS_KEYS:
            sign(request, self.credentials, service, region)

    def create_marker_file(self, path: str) -> None:
        self.marker_file = None
        if os.access(os.path.dirname(path), os.W_OK):
            os.close(os.open(path, os.O_CREAT | os.O_WRONLY, 0o600))


class MockedClient:
    """The event handlers of one client whose service moto may serve."""

    def __init__(self, meta: Any) -> None:
        self.endpoint = urlsplit(meta.endpoint_url)
        self.path_style = (meta.config.s3 or {}).get("addressing_style") == "path"
        self.has_used_aws_host = False
        service = meta.service_model.service_id.hyphenize()
        # botocore calls all handlers of this event, also after moto's has returned a response.
        meta.events.register_last("before-send", self.restore_endpoint)
        meta.events.register_first(f"before-endpoint-resolution.{service}", self.use_aws_host)

    def use_aws_host(self, builtins: Any, context: Any, **_: object) -> None:
        if is_moto_active() and not is_pinned(context):
            self.has_used_aws_host = True
            builtins["SDK::Endpoint"] = None
            builtins["AWS::S3::ForcePathStyle"] = self.path_style

    def restore_endpoint(self, request: Any, **_: object) -> None:
        url, own = urlsplit(request.url), self.endpoint
        if self.has_used_aws_host and url.hostname != own.hostname:
            # It is signed, and may contain the name of a bucket.
            request.headers["Host"] = url.netloc
            request.url = url._replace(scheme=own.scheme, netloc=own.netloc).geturl()


def is_moto_active() -> bool:
    stubber = getattr(sys.modules.get("moto.core.models"), "botocore_stubber", None)
    return bool(stubber and stubber.enabled)


def moto_account(access_key: str) -> str:
    """The account in which moto would execute a request, also after its AssumeRole."""
    look_up = getattr(sys.modules.get("moto.iam.models"), "get_account_id_from", None)
    return os.environ.get("MOTO_ACCOUNT_ID") or (look_up(access_key) if look_up else "123456789012")


def pin(client: Any) -> None:
    """Makes a client keep its endpoint and credentials."""
    client.meta.config._meridian_pinned = True


def is_pinned(context: Any) -> bool:
    return hasattr(context.get("client_config"), "_meridian_pinned")


def environment_credentials() -> Any:
    key, secret = (
        os.environ.get(f"AWS_{it}", "test") for it in ("ACCESS_KEY_ID", "SECRET_ACCESS_KEY")
    )
    return Credentials(key, secret, os.environ.get("AWS_SESSION_TOKEN"))


def sign(request: Any, credentials: Any, service: str, region: str) -> None:
    del request.headers["X-Amz-Security-Token"]
    SigV4Auth(credentials, service, region).add_auth(request)


def on_new_client(callback: Any) -> None:
    """Unlike botocore's events, this includes the clients of sessions that already exist."""
    initialize = BaseClient.__init__

    @functools.wraps(initialize)
    def initialize_and_call(client: Any, *args: Any, **kwargs: Any) -> None:
        initialize(client, *args, **kwargs)
        callback(client)

    BaseClient.__init__ = initialize_and_call


def install() -> Router:
    """The program's copy of this file and the package's share one router."""
    if not hasattr(BaseClient, "_meridian_router"):
        BaseClient._meridian_router = Router()
        on_new_client(BaseClient._meridian_router.add_client)
    router: Router = BaseClient._meridian_router
    return router
