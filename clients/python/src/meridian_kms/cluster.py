"""A cluster for tests: its clients, and what goes wrong in it."""

from __future__ import annotations

import math
import os
import warnings
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from datetime import datetime, timedelta, timezone
from pathlib import Path
from types import TracebackType
from typing import Any
from urllib.parse import quote, urlsplit

import boto3
from botocore.config import Config
from botocore.utils import parse_timestamp

from meridian_kms import moto_iam
from meridian_kms.command import ClusterProcess, ProgramNotFound, run_json
from meridian_kms.command import MeridianError as MeridianError
from meridian_kms.command import program as program
from meridian_kms.environment import (
    AwsSettings,
    Variables,
    only_kms,
    overridden,
    user_environment,
    variables_of,
)
from meridian_kms.moto_routing import install, on_new_client, pin
from meridian_kms.transport import CALL_S, send
from meridian_kms.transport import signed as signed

REGIONS = ("us-east-1", "eu-west-1", "ap-southeast-2")
# Under aws-worst a replica takes 3 minutes, and each write can stay invisible for 5.
KEY_TIMEOUT_S = 20 * 60.0


class Fault:
    """An active fault. It ends with the `with` block, or when you call `heal`."""

    def __init__(self, cluster: Cluster, fault_id: str) -> None:
        self._cluster = cluster
        self.id = fault_id

    def heal(self) -> None:
        """Ends the fault. Does nothing if the fault has already ended."""
        path = f"/chaos/faults/{quote(self.id, safe='')}"
        self._cluster.request("DELETE", path, accept=(200, 404))
        self._cluster._fault_ids.discard(self.id)

    def __enter__(self) -> Fault:
        return self

    def __exit__(self, *_: object) -> None:
        self.heal()


class Cluster:
    """A multi-region test cluster with the AWS KMS API. Starts a new cluster, and stops it at the
    end of the `with` block. Pass `endpoint` to use a running cluster instead. `meridian test` and
    `meridian hunt` see only the clusters of `Cluster.start` and of the fixtures."""

    def __init__(
        self,
        regions: Sequence[str] | None = None,
        endpoint: str | None = None,
        *,
        seed_file: str | os.PathLike[str] | None = None,
    ) -> None:
        _check_regions(regions)
        if endpoint and seed_file:
            raise MeridianError("a cluster that is already running cannot be given a seed file")
        self._process: ClusterProcess | None = None
        if not endpoint:
            self._process = ClusterProcess(regions, Path(seed_file) if seed_file else None)
            endpoint, regions = self._process.endpoint, regions or self._process.regions
        self.endpoint = endpoint.removesuffix("/")
        self.regions = tuple(regions or REGIONS)
        self._settings = AwsSettings(self.endpoint, self.regions[0])
        self._leased_variables: Variables | None = None
        self._may_reset = True
        self._on_stop = ExitStack()
        self._lease_url: str | None = None
        self._fault_ids: set[str] = set()
        self._is_changed = False
        self._on_new_key: Callable[[str], None] = lambda _: None

    @staticmethod
    def start(
        regions: Sequence[str] | None = None, *, seed_file: str | os.PathLike[str] | None = None
    ) -> Cluster:
        """Starts a cluster. Under `meridian test` and `meridian hunt` it is a clean cluster of that
        run. Otherwise, without arguments, MERIDIAN_ENDPOINT can name one that is running."""
        user = user_environment()
        if harness := user.get("MERIDIAN_HARNESS"):
            stack = ExitStack()
            cluster = stack.enter_context(_leased(harness, regions, seed_file))
            cluster._on_stop = stack
        elif user.get("MERIDIAN_ENDPOINT") and not regions and not seed_file:
            cluster = Cluster(endpoint=user["MERIDIAN_ENDPOINT"])
            cluster._may_reset = False
        else:
            cluster = Cluster(regions, seed_file=seed_file)
        return cluster

    @property
    def grpc_target(self) -> str:
        """The cluster endpoint as `host:port`, for a gRPC channel."""
        url = urlsplit(self.endpoint)
        return url.netloc if url.port else f"{url.netloc}:{443 if url.scheme == 'https' else 80}"

    def stop(self) -> None:
        """Stops the cluster, if this object started it."""
        self._settings.remove_files()
        if self._process is not None:
            self._process.stop()
            self._process = None
        self._on_stop.close()

    def __enter__(self) -> Cluster:
        return self

    def __exit__(
        self,
        _type: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        self.stop()

    def client(self, service: str = "kms", region: str | None = None, **options: Any) -> Any:
        """Returns a boto3 client for a region, by default the first."""
        credentials = {"aws_access_key_id": "test", "aws_secret_access_key": "test"}
        config = Config(proxies={}).merge(options.pop("config", None) or Config())
        client = boto3.client(
            service,
            region_name=region or self.regions[0],
            endpoint_url=self.endpoint,
            config=config,
            **(credentials | options),
        )
        pin(client)
        return client

    @contextmanager
    def environment(self, *, real_aws: bool = False) -> Iterator[Variables]:
        """Inside the block, new AWS clients and child processes use this cluster with test
        credentials. With `real_aws` only the KMS endpoint changes."""
        try:
            variables = self._leased_variables or self._settings.variables()
            if real_aws:
                variables = only_kms(variables)
        except ProgramNotFound as error:
            # A cluster that runs elsewhere needs no program here.
            if not real_aws:
                warnings.warn(f"your real AWS credentials stay in effect: {error}", stacklevel=3)
            variables = dict.fromkeys(["AWS_ENDPOINT_URL_KMS", "MERIDIAN_ENDPOINT"], self.endpoint)
            variables["MERIDIAN_GRPC_TARGET"] = self.grpc_target
        # This object's helpers use the cluster's default account.
        install().uses_moto_account = False
        moto_iam.install(on_new_client)
        with overridden(variables):
            yield variables

    def reset(self) -> None:
        """Restores the initial state: keys, principals, faults and clock."""
        if not self._may_reset:
            raise MeridianError(
                "a test cannot reset the shared cluster at MERIDIAN_ENDPOINT: "
                "unset the variable, or run `meridian reset`"
            )
        self.request("POST", "/reset")
        self._fault_ids.clear()

    def now(self, region: str | None = None) -> datetime:
        """The time in a region, by default the first."""
        region = region or self.regions[0]
        for clock in self.request("GET", "/clock")["regions"]:
            if clock["region"] == region:
                return parse_timestamp(clock["now"]).astimezone(timezone.utc)
        raise MeridianError(f"the cluster has no region {region}")

    def skip_time(self, duration: timedelta | float) -> None:
        """Lets a `timedelta` or seconds pass for keys, replication, faults and quotas.

        It rounds up to a millisecond, and returns when all that falls due has happened.
        """
        seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
        if not 0 <= seconds < math.inf:
            raise MeridianError(f"cannot skip {seconds} s: the duration must be zero or more")
        # A floating-point error, as in 0.1 + 0.2, must not add a millisecond.
        ms = math.ceil(round(seconds * 1000, 3))
        if why := self.request("POST", "/clock/skip", {"milliseconds": ms}).get("incomplete"):
            raise MeridianError(f"the time was skipped, but a region has not caught up: {why}")

    def advance_clock(self, by: timedelta | float, region: str | None = None) -> None:
        """Advances the clock by a `timedelta` or by seconds, in all regions or in one."""
        seconds = by.total_seconds() if isinstance(by, timedelta) else by
        if seconds < 0 or seconds != int(seconds):
            raise MeridianError(f"the clock only advances by whole seconds, not by {seconds}")
        where = {"region": region} if region else {}
        self.request("POST", "/clock/advance", {"seconds": int(seconds)} | where)

    def create_imported_key(
        self,
        regions: Sequence[str] | None = None,
        *,
        alias: str | None = None,
        material: bytes | None = None,
        timeout: float = KEY_TIMEOUT_S,
    ) -> str:
        """Creates a multi-Region key, imports material in each of these regions, and returns its ID
        once it is enabled in all. The first region is the primary. By default the key is in all
        regions, and its material is 32 random bytes, or 16 in China. Raises `MeridianError` after
        `timeout` seconds."""
        _check_regions(regions)
        primary, *replicas = regions or self.regions
        flags = [f"--endpoint={self.endpoint}", "--output=json", f"--region={primary}"]
        flags += ["--origin=external", "--multi-region", f"--timeout={round(timeout * 1000)}ms"]
        flags += [f"--replicate-to={replica}" for replica in replicas]
        flags += [f"--material={'random' if material is None else '/dev/stdin'}"]
        flags += [f"--alias={alias}"] if alias else []
        environment = os.environ | {"MERIDIAN_CLIENT": "fixture"}
        key = run_json(["key", "create", *flags], environment, material or b"")["key_id"]
        self._on_new_key(key)
        return key

    def wait_until_regions_agree(self, timeout: float = 30.0) -> None:
        """Waits until all regions are in sync. Raises `MeridianError` after `timeout` seconds."""
        url = f"{self.endpoint}/convergence?timeout_ms={round(timeout * 1000)}"
        answer = send("GET", url, timeout=timeout + CALL_S)
        if not answer["converged"]:
            raise MeridianError(f"regions are not in sync after {timeout:g} s: {answer['reason']}")

    def fault(self, **fault: Any) -> Fault:
        """Injects any fault, in the JSON format of `POST /chaos/faults`:
        `fault(link={"from": "us-east-1", "to": "eu-west-1"}, cut={})`."""
        fault_id = self.request("POST", "/chaos/faults", fault)["id"]
        self._fault_ids.add(fault_id)
        return Fault(self, fault_id)

    def cut(self, one: str, other: str) -> Fault:
        """Partitions the network between two regions or nodes. Clients can still reach both."""
        return self.fault(link={"from": one, "to": other, "both_directions": True}, cut={})

    def crash(self, region: str) -> Fault:
        """Crashes a region, or the node `REGION/ID` or `REGION/leader`. It restarts from its disks
        when the fault ends."""
        return self.fault(**_region_or_node(region), crash={})

    def refuse(
        self,
        region: str,
        code: str = "ThrottlingException",
        operation: str | None = None,
        first: int | None = None,
    ) -> Fault:
        """Fails requests with the error `code`: all, those of one `operation`, or the `first` N."""
        calls = {"region": region} | ({"operation": operation} if operation else {})
        return self.fault(calls=calls, refuse={"code": code}, **({"first": first} if first else {}))

    def lose_answers(
        self, region: str, operation: str | None = None, first: int | None = None
    ) -> Fault:
        """Drops responses. The requests still take effect."""
        calls = {"region": region} | ({"operation": operation} if operation else {})
        return self.fault(calls=calls, lose={}, **({"first": first} if first else {}))

    def stale(self, region: str, by_ms: int) -> Fault:
        """Makes reads in a region or at a node lag by `by_ms`, but never to before the fault
        started."""
        return self.fault(**_region_or_node(region), stale={"by_ms": by_ms})

    def set_profile(self, name: str) -> None:
        """Sets the lag: `instant`, `aws-typical`, `aws-worst`, `adversarial` or `always-stale`."""
        self.request("PUT", f"/chaos/profile/{quote(name, safe='')}")

    def heal(self) -> None:
        """Ends all faults."""
        self.request("DELETE", "/chaos/faults")
        self._fault_ids.clear()

    def request(
        self, method: str, path: str, document: Any = None, accept: Sequence[int] = (200,)
    ) -> Any:
        """Calls one of the cluster's own HTTP routes, and returns the JSON response."""
        self._is_changed |= method != "GET"
        return send(method, self.endpoint + path, document, accept)

    def _refresh_copy(self) -> None:
        """Copies the other cluster again, unless that would undo what the test has done here."""
        if not self._is_changed:
            send("POST", f"{self._lease_url}/refresh")


def _check_regions(regions: Sequence[str] | None) -> None:
    if isinstance(regions, str):
        raise MeridianError(f"regions must be a list: use [{regions!r}]")


def _region_or_node(name: str) -> dict[str, str]:
    return {"node" if "/" in name else "region": name}


@contextmanager
def _leased(
    harness: str,
    regions: Sequence[str] | None,
    seed_file: str | os.PathLike[str] | None,
    copy_of: str | None = None,
) -> Iterator[Cluster]:
    _check_regions(regions)
    seed_file = seed_file and os.path.abspath(seed_file)
    wanted = {"regions": regions and list(regions), "seed_file": seed_file, "copy_of": copy_of}
    wanted = {name: it for name, it in wanted.items() if it}
    lease = send("POST", f"{harness}/clusters?pid={os.getpid()}", wanted)
    url = f"{harness}/clusters/{lease['id']}"
    try:
        cluster = Cluster(lease["regions"], lease["endpoint"])
        cluster._leased_variables = variables_of(lease["environment"])
        cluster._lease_url = url
        yield cluster
    finally:
        send("DELETE", url)
