"""An npm registry on loopback that serves package files and records what is requested."""

from __future__ import annotations

import json
import tarfile
import threading
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any


def manifest_of(package: Path) -> dict[str, Any]:
    with tarfile.open(package) as tar:
        return json.load(tar.extractfile("package/package.json"))


@contextmanager
def npm_registry(packages: Iterable[Path]) -> Iterator[tuple[str, list[str]]]:
    """Its URL, and the paths that were requested so far."""
    pages: dict[str, bytes] = {}
    requested: list[str] = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            requested.append(self.path)
            body = pages.get(self.path, b"{}")
            self.send_response(200 if self.path in pages else 404)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        url = f"http://127.0.0.1:{server.server_port}"
        for package in packages:
            manifest = manifest_of(package) | {"dist": {"tarball": f"{url}/{package.name}"}}
            name, version = manifest["name"], manifest["version"]
            index = {"name": name, "dist-tags": {"latest": version}}
            pages[f"/{name}"] = json.dumps(index | {"versions": {version: manifest}}).encode()
            pages[f"/{package.name}"] = package.read_bytes()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield url, requested
        finally:
            server.shutdown()
