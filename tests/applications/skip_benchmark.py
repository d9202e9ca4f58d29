"""Measures how long Meridian takes to skip time: `python tests/applications/skip_benchmark.py`.

It needs MERIDIAN_BIN, the packages that the rotation examples name, and grpc-js in NODE_PATH.
"""

import http.client
import json
import os
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median

EXAMPLES = Path(__file__).parents[2] / "examples"
MERIDIAN = os.environ["MERIDIAN_BIN"]
ROUNDS = 5
SKIPS = 200


def cpu_of_children() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(*arguments: str) -> tuple[float, float, float]:
    """The real time, the CPU time and the emulated time of a command, in seconds."""
    began, cpu = time.perf_counter(), cpu_of_children()
    output = subprocess.run([MERIDIAN, *arguments], check=True, capture_output=True).stdout
    real, document = time.perf_counter() - began, json.loads(output)
    [run] = document.get("runs", [document])
    return real, cpu_of_children() - cpu, run["time"]["emulated_ms"] / 1000


@contextmanager
def cluster(*flags: str) -> Iterator[str]:
    command = [MERIDIAN, "up", "--listen", "0", "--output", "json", *flags]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        try:
            assert process.stdout
            yield json.loads(process.stdout.readline())["endpoint"]
        finally:
            process.terminate()


def example(name: str, profile: str, *command: str) -> None:
    flags = ("test", "--skip-waits", "--output", "json", "--profile", profile)
    rounds = [measure(*flags, "--random-seed", str(it), "--", *command) for it in range(ROUNDS)]
    real, cpu, emulated = map(median, zip(*rounds, strict=True))
    ratio = median(it[0] / it[1] for it in rounds)
    print(f"{name}, {profile}: {emulated:.0f} s in {real:.1f} s, {cpu:.1f} s of CPU, {ratio:.2f}")


def key_rotate() -> None:
    with cluster("--ephemeral", "--profile", "aws-worst") as endpoint:
        flags = ("--endpoint", endpoint, "--skip-waits", "--output", "json")
        regions = ("--region", "us-east-1", "--replicate-to", "eu-west-1,ap-southeast-2")
        measure("key", "create", "--alias", "a", *regions, *flags)
        rounds = [measure("key", "rotate", "a", *flags) for _ in range(ROUNDS)]
    real, _, emulated = map(median, zip(*rounds, strict=True))
    print(f"key rotate, aws-worst: {emulated:.0f} s in {real:.2f} s")


def idle_skips(*flags: str) -> None:
    with cluster(*flags) as endpoint:
        connection = http.client.HTTPConnection(endpoint.removeprefix("http://"))
        times: dict[int, list[float]] = {1_000: [], 3_600_000: []}
        for milliseconds in list(times) * SKIPS:
            began = time.perf_counter()
            connection.request("POST", "/clock/skip", json.dumps({"milliseconds": milliseconds}))
            assert list(json.load(connection.getresponse())) == ["skipped_ms"]
            times[milliseconds].append(1000 * (time.perf_counter() - began))
        connection.close()
    second, hour = map(median, times.values())
    print(f"skipping 1 s / 1 h, {flags[0]}: {second:.2f} / {hour:.2f} ms")


if __name__ == "__main__":
    idle_skips("--ephemeral")
    with tempfile.TemporaryDirectory() as directory:
        idle_skips("--data-dir", directory)
    key_rotate()
    for file in ("rotate_boto3.py", "rotate_grpc.py"):
        for profile in ("aws-typical", "aws-worst"):
            example(file, profile, sys.executable, str(EXAMPLES / file))
    client = Path(__file__).with_name("waits") / "rotate.cjs"
    example("grpc-js", "aws-typical", "node", str(client), str(EXAMPLES.with_name("proto")), "900")
