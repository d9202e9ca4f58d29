"""The output that scripts parse and that needs more setup than a step of `surface.SESSION`.

Each function runs a program in an empty directory, and returns what is equal in every run. `freeze`
records that for a release, and the tests compare the current program's with it."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from urllib.request import urlopen

from processes import ACCOUNT, EU, TIMEOUT_S, US, CallFailed, Json, output, run, up, wait_for
from surface import fields, pick
from workload import CONTEXT, MESSAGE, Workload, policy

LEASES_A_CLUSTER = """
import json, os, sys
from urllib.request import Request, urlopen

def send(method, url, document, **headers):
    headers["Content-Type"] = "application/json"
    return json.load(urlopen(Request(url, json.dumps(document).encode(), headers, method=method)))

clusters = os.environ["MERIDIAN_HARNESS"] + "/clusters"
lease = send("POST", clusters, {"regions": ["us-east-1"]})
with open("lease.json", "w") as file:
    json.dump(lease, file)
send("POST", lease["endpoint"], {}, **{"X-Amz-Target": "TrentService.CreateKey"})
send("DELETE", f"{clusters}/{lease['id']}", {})
"""


def request_log(program: Path, directory: Path) -> Json:
    """The records of requests that fail for different reasons, from the command and the routes."""
    with up(program, directory, "--ephemeral") as cluster:
        workload = Workload(cluster)
        key, empty = workload.create("used"), workload.create("empty", Origin="EXTERNAL")
        denied = workload.create("denied", Policy=policy("Admin").replace("kms:*", "kms:Put*"))
        disabled = workload.create("disabled")
        workload.kms("DisableKey", KeyId=disabled)
        blob = workload.kms("Encrypt", KeyId=key, Plaintext=MESSAGE)["CiphertextBlob"]
        refuse = {"calls": {"region": EU}, "refuse": {"code": "ThrottlingException"}}
        cluster.http("POST", "/chaos/faults", json.dumps(refuse))
        moved = {"DestinationKeyId": key, "DestinationEncryptionContext": CONTEXT}
        for region, operation, request in [
            (US, "ReEncrypt", {"CiphertextBlob": blob} | moved),
            (US, "Decrypt", {"CiphertextBlob": blob, "EncryptionContext": CONTEXT}),
            (US, "Encrypt", {"KeyId": denied, "Plaintext": MESSAGE}),
            (US, "Encrypt", {"KeyId": empty, "Plaintext": MESSAGE}),
            (US, "Encrypt", {"KeyId": disabled, "Plaintext": MESSAGE}),
            (US, "DescribeKey", {"KeyId": "alias/missing"}),
            (US, "GenerateRandom", {"NumberOfBytes": 5000}),
            (EU, "ListKeys", {}),
        ]:
            with suppress(CallFailed):
                cluster.kms(region, operation, **request)

        def logs(*flags: str) -> list[Json]:
            lines = cluster.command("logs", "--output=json", *flags).splitlines()
            return [json.loads(it) for it in lines]

        def complete() -> list[Json]:
            records = logs()
            assert len(records) == 14, records
            return records

        records = wait_for(complete)
        with urlopen(f"{cluster.endpoint}/requests/stream", timeout=TIMEOUT_S) as stream:
            event = next(it for it in stream if it.startswith(b"data:"))
        filters = ["--failed", f"--region={EU}", "--operation=Encrypt"]
        filters += ["--result=DisabledException", f"--caller={ACCOUNT}", "--tail=2", "--since=1h"]
        # Last, because the command sends its own requests to look for the key.
        filters.append("--key=alias/missing")
        return {
            "logs": fields(records),
            "records": [
                pick(it, "region operation result caller encryption_context")
                | pick(it.get("reason", {}), "kind")
                for it in records
            ],
            "GET /requests": fields(json.loads(cluster.http("GET", "/requests"))),
            "GET /requests/stream": fields(json.loads(event.removeprefix(b"data:"))),
            "matches": {flag: len(logs(flag)) for flag in filters},
        }


def detached_cluster(program: Path, directory: Path) -> Json:
    """What a CI job or a fixture in another language uses."""
    flags = ("--detach", "--ephemeral", "--listen=127.0.0.1:0", "--output=json")
    ready = json.loads(output(program, "up", *flags, cwd=directory))
    endpoint = f"--endpoint={ready['endpoint']}"

    def exit_codes() -> Json:
        checks = ("status", "health", "health --live")
        return {it: run(program, *it.split(), endpoint)[0] for it in checks}

    try:
        variables = output(program, "env", endpoint, f"--region={US}", f"--directory={directory}")
        result = {"up": fields(ready), "env": fields(json.loads(variables))}
        result["healthy"] = exit_codes()
        output(program, "chaos", "crash", EU, endpoint)
        result["a region is down"] = exit_codes()
    finally:
        down = output(program, "down", endpoint, "--output=json")
    return result | {"down": fields(json.loads(down))}


def application_runs(program: Path, directory: Path) -> Json:
    """`meridian test` with each kind of result, and the lease of a cluster."""
    application = ("--", sys.executable, "-c", LEASES_A_CLUSTER)
    throttled = f"--fault=refuse {US} ThrottlingException"
    result = {}
    for name, arguments in {
        "passes": ("--limit=succeeded 99%", *application),
        "fails": (throttled, "--report=reports", *application),
        "misses a limit": ("--limit=Decrypt succeeded 99%", *application),
        "makes no request": ("--", "true"),
    }.items():
        flags = ("--profile=instant", "--output=json")
        code, stdout, _ = run(program, "test", *flags, *arguments, cwd=directory)
        document = json.loads(stdout)
        [only] = document["runs"]
        result[name] = {"exit code": code, "status": only["status"], "fields": fields(document)}
    for file in ("lease.json", "reports/instant/report.json"):
        result[file] = fields(json.loads((directory / file).read_text()))
    return result


OUTPUTS: dict[str, Callable[[Path, Path], Json]] = {
    "request log": request_log,
    "detached cluster": detached_cluster,
    "application runs": application_runs,
}
