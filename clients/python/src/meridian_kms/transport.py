"""Requests to the HTTP routes of a cluster, and of `meridian test`."""

from __future__ import annotations

import json
import urllib.error
import urllib.request
from collections.abc import Sequence
from typing import Any

from botocore.auth import SigV4Auth  # type: ignore[import-untyped]
from botocore.awsrequest import AWSRequest  # type: ignore[import-untyped]
from botocore.credentials import Credentials  # type: ignore[import-untyped]

from meridian_kms.command import MeridianError
from meridian_kms.environment import user_credentials

CALL_S = 30.0
_WITHOUT_PROXY = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def signed(method: str, url: str, body: bytes | None) -> dict[str, str]:
    """Signature headers, if the environment has credentials. Most clusters do not check them."""
    access_key, secret, token = user_credentials()
    if not access_key or not secret:
        return {}
    request = AWSRequest(method, url, data=body or b"")
    SigV4Auth(Credentials(access_key, secret, token), "kms", "us-east-1").add_auth(request)
    return dict(request.headers.items())


def send(
    method: str,
    url: str,
    document: Any = None,
    accept: Sequence[int] = (200,),
    timeout: float = CALL_S,
) -> Any:
    """Sends a JSON document, and returns the response's."""
    body = None if document is None else json.dumps(document).encode()
    headers = signed(method, url, body) | {"Content-Type": "application/json"}
    request = urllib.request.Request(url, body, headers, method=method)
    try:
        with _WITHOUT_PROXY.open(request, timeout=timeout) as response:
            return json.loads(response.read() or "null")
    except urllib.error.HTTPError as error:
        with error:
            text = error.read().decode(errors="replace")
        if error.code in accept:
            return json.loads(text or "null")
        try:
            reason = json.loads(text)["error"]
        except (ValueError, KeyError):
            reason = f"{method} {url}: HTTP {error.code} {text}"
        raise MeridianError(reason) from None
