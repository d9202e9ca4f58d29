"""What really happens in a cluster, read through routes that faults do not make stale."""

import json
import time
import urllib.request

from cluster import CALL_S

POLL_S = 0.05
TIMEOUT_S = 150
# How long a client faces an outage, a Creating replica or a running rotation before the test ends
# it. A client that does not wait fails in this time.
EXPOSURE_S = 0.5
# No client waits for a later event, and skipping that far could expire its import token.
SKIP_MAX_S = 3600


class Observer:
    def __init__(self, cluster):
        self.cluster = cluster
        self.last_keys = None
        self.changed_at = 0.0

    def http(self, method, path, document=None):
        status, body = self.cluster.http(method, path, document)
        assert status == 200, f"{method} {path}: {body}"
        return json.loads(body)

    def keys(self) -> dict[str, dict]:
        """The cluster's only key, by region."""
        lines = self.cluster.get("/events/now")[1].decode().splitlines()
        begin, *events = (json.loads(it[5:]) for it in lines if it.startswith("data:"))
        seen = [it for it in events if it["type"] == "saw"]
        assert len({it["key"]["key"] for it in seen}) <= 1, "the client created a second key"
        return {begin["regions"][it["region"]]: it["key"] for it in seen}

    def requests(self) -> list[dict]:
        return self.http("GET", "/requests")["requests"]

    def fired(self, kind: str) -> int:
        """Grows whenever a fault of this kind is triggered. Each process has its own count."""
        total = 0
        for member in self.http("GET", "/members")["members"]:
            url = f"http://{member['address']}/chaos/faults"
            with urllib.request.urlopen(url, timeout=CALL_S) as response:
                total += json.load(response)["fired"].get(kind, 0)
        return total

    def skip_timers(self):
        """Skips to the next event and no further, so that the client still meets stale reads."""
        keys = self.keys()
        if keys != self.last_keys:
            self.last_keys, self.changed_at = keys, time.monotonic()
        elif time.monotonic() - self.changed_at > EXPOSURE_S:
            next_s = self.cluster.skip_time(0).get("next_event_ms", 0) / 1000
            if 0 < next_s < SKIP_MAX_S:
                self.cluster.skip_time(next_s)

    def wait(self, awaited: str, condition, client=None, skips_timers=False):
        """Waits for a condition. Fails at once if the `client`, a future, does."""
        deadline = time.monotonic() + TIMEOUT_S
        while not (result := condition()):
            if client and client.done():
                client.result()
            assert time.monotonic() < deadline, f"timed out waiting for {awaited}: {self.keys()}"
            if skips_timers:
                self.skip_timers()
            time.sleep(POLL_S)
        return result
