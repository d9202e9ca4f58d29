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
# Their responses depend on the keys that earlier tests have left.
NEED_RESET = ("CreateAlias", "ListAliases", "ListKeys")
SIGNATURE_SCOPE = re.compile(r"Credential=([^/]+)/\d+/([^/]+)/([^/]+)/")


class Router:
    """The state of one process."""

    def __init__(self) -> None:
        # A session caches its config file, and with it the endpoint of an earlier test.
        self.endpoints: set[str | None] = set()
        identities = os.environ.get("MERIDIAN_IDENTITIES")
        self.cluster_has_identities = identities == "defined"
        self.own_services = ("kms", "sts", "iam") if self.cluster_has_identities else ("kms",)
        # None until the first request decides it, so that all keys are in one account.
        self.uses_moto_account: bool | None = None if identities == "unused" else False
        self.credentials = environment_credentials()
        self.issued_access_keys: set[str] = set()
        self.marker_file = os.environ.get("MERIDIAN_MOTO_USED")

    def add_client(self, client: Any) -> None:
        self.endpoints.add(os.environ.get("MERIDIAN_ENDPOINT"))
        if client.meta.endpoint_url not in self.endpoints:
            return
        events, service = client.meta.events, client.meta.service_model.service_name
        if service in self.own_services:
            events.register_last("request-created", self.prepare_own_request)
        else:
            MockedClient(client.meta)
        if service in ("kms", "sts", "iam") and self.uses_moto_account is not False:
            events.register_last(
                "before-send", functools.partial(self.use_moto_account, client.meta.config)
            )
            events.register("after-call", self.record_access_key)

    def prepare_own_request(self, request: Any, operation_name: str, **_: object) -> None:
        scope = SIGNATURE_SCOPE.search(request.headers.get("Authorization", ""))
        if not scope or is_pinned(request.context.get("client_config")):
            return
        access_key, region, service = scope.groups()
        if self.marker_file and operation_name in NEED_RESET and is_moto_active():
            self.create_marker_file(self.marker_file)
        if self.cluster_has_identities and access_key in MOTO_ACCESS_KEYS:
            sign(request, self.credentials, service, region)

    def use_moto_account(self, config: Any, request: Any, **_: object) -> None:
        """Such a cluster checks no signature, and an access key of 12 digits is an account."""
        if self.uses_moto_account is None:
            self.uses_moto_account = is_moto_active()
        if not self.uses_moto_account or is_pinned(config):
            return
        header = request.headers.get("Authorization", "")
        header = header.decode() if isinstance(header, bytes) else header
        scope = SIGNATURE_SCOPE.search(header)
        if (
            scope
            and scope[1] not in self.issued_access_keys
            and not re.fullmatch(r"\d{12}", scope[1])
        ):
            start, end = scope.span(1)
            request.headers["Authorization"] = (
                header[:start] + moto_account(scope[1]) + header[end:]
            )
            request.headers.pop("X-Amz-Security-Token", None)

    def record_access_key(self, http_response: Any, parsed: Any, **_: object) -> None:
        issued = parsed.get("Credentials") or parsed.get("AccessKey")
        if issued and str(http_response.url).rstrip("/") in self.endpoints:
            self.issued_access_keys.add(issued["AccessKeyId"])

    def create_marker_file(self, path: str) -> None:
        self.marker_file = None
        if os.access(os.path.dirname(path), os.W_OK):
            os.close(os.open(path, os.O_CREAT | os.O_WRONLY, 0o600))


class MockedClient:
    """The event handlers of one client whose service moto may serve."""

    def __init__(self, meta: Any) -> None:
        self.endpoint = urlsplit(meta.endpoint_url)
        self.config = meta.config
        self.path_style = (meta.config.s3 or {}).get("addressing_style") == "path"
        self.has_used_aws_host = False
        service = meta.service_model.service_id.hyphenize()
        # botocore calls all handlers of this event, also after moto's has returned a response.
        meta.events.register_last("before-send", self.restore_endpoint)
        meta.events.register_first(f"before-endpoint-resolution.{service}", self.use_aws_host)

    def use_aws_host(self, builtins: Any, **_: object) -> None:
        if is_moto_active() and not is_pinned(self.config):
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


def is_pinned(config: Any) -> bool:
    return hasattr(config, "_meridian_pinned")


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
