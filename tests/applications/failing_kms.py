"""Plays the harness's part of the plugin protocol, so that a test can choose each failure."""

import contextlib
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

ERRORS = {
    "refused": (500, "KMSInternalException"),
    "throttled": (400, "ThrottlingException"),
    "missing": (400, "NotFoundException"),
}


class Handler(BaseHTTPRequestHandler):
    """The request's KeyId says how it fails: closed, timeout, silent, or one of ERRORS."""

    def do_POST(self):
        how = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["KeyId"]
        if how == "silent":
            self.rfile.read()
        elif how != "missing":
            file = self.server.retry / self.headers["amz-sdk-invocation-id"]
            file.write_text("timeout" if how == "timeout" else "")
        if how in ERRORS:
            status, code = ERRORS[how]
            self.send_response(status)
            self.end_headers()
            self.wfile.write(json.dumps({"__type": code, "message": "it went wrong"}).encode())

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def failing_kms(events):
    """Yields the URL."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.retry = Path(f"{events}.retry")
        server.retry.mkdir(exist_ok=True)
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
