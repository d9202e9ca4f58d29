"""A cluster for tests: its clients, and what goes wrong in it."""

from __future__ import annotations

import os
import warnings
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime, timedelta, timezone
from pathlib import Path
from types import TracebackType
from typing import Any

import boto3
from botocore.config import Config
from botocore.utils import parse_timestamp

from meridian_kms.command import ClusterProcess, ProgramNotFound, run_json
from meridian_kms.command import MeridianError as MeridianError
from meridian_kms.command import program as program
from meridian_kms.environment import AwsSettings, Variables, only_kms, overridden
from meridian_kms.transport import CALL_S, send
from meridian_kms.transport import signed as signed

REGIONS = ("us-east-1", "eu-west-1", "ap-southeast-2")


class Fault:
    """Something that is wrong until the block ends, or until `heal`."""

    def __init__(self, cluster: Cluster, fault_id: str) -> None:
        self._cluster = cluster
        self.id = fault_id

    def heal(self) -> None:
        """Ends it. One that has ended by itself stays so."""
        self._cluster.request("DELETE", f"/chaos/faults/{self.id}", accept=(200, 404))

    def __enter__(self) -> Fault:
        return self

    def __exit__(self, *_: object) -> None:
        self.heal()


class Cluster:
    """Several regions that speak the AWS KMS API. It starts a cluster of its own and ends it with
    the block; with an `endpoint` it uses one that runs."""

    def __init__(
        self,
        regions: Sequence[str] | None = None,
        endpoint: str | None = None,
        *,
        seed_file: str | os.PathLike[str] | None = None,
    ) -> None:
        if isinstance(regions, str):
            raise MeridianError(f"regions is a list: write [{regions!r}]")
        if endpoint and seed_file:
            raise MeridianError("a cluster that is already running cannot be given a seed file")
        self._process: ClusterProcess | None = None
        if not endpoint:
            self._process = ClusterProcess(regions, Path(seed_file) if seed_file else None)
            endpoint, regions = self._process.endpoint, regions or self._process.regions
        self.endpoint = endpoint
        self.regions = tuple(regions or REGIONS)
        self._settings = AwsSettings(self.endpoint, self.regions[0])
        self._leased_variables: Variables | None = None
        self._may_reset = True

    def stop(self) -> None:
        """Ends the cluster, if it was started here."""
        self._settings.remove_files()
        if self._process is not None:
            self._process.stop()
            self._process = None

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
        """A boto3 client of one region."""
        credentials = {"aws_access_key_id": "test", "aws_secret_access_key": "test"}
        config = Config(proxies={}).merge(options.pop("config", None) or Config())
        return boto3.client(
            service,
            region_name=region or self.regions[0],
            endpoint_url=self.endpoint,
            config=config,
            **(credentials | options),
        )

    @contextmanager
    def environment(self, *, real_aws: bool = False) -> Iterator[Variables]:
        """Inside the block, new AWS clients and child processes use this cluster with test
        credentials. With `real_aws` only the KMS endpoint changes."""
        try:
            variables = self._leased_variables or self._settings.variables()
        except ProgramNotFound as error:
            # A cluster that runs elsewhere needs no program here.
            if not real_aws:
                warnings.warn(f"your real AWS credentials stay in effect: {error}", stacklevel=3)
            variables = dict.fromkeys(["AWS_ENDPOINT_URL_KMS", "MERIDIAN_ENDPOINT"], self.endpoint)
        if real_aws:
            variables = only_kms(variables)
        with overridden(variables):
            yield variables

    def reset(self) -> None:
        """Returns the cluster to its seed: keys, principals, faults and clock."""
        if not self._may_reset:
            raise MeridianError(
                "the cluster that MERIDIAN_ENDPOINT names is never reset by a test: "
                "unset the variable, or run `meridian reset`"
            )
        self.request("POST", "/reset")

    def now(self, region: str | None = None) -> datetime:
        """The time in a region, by default the first."""
        region = region or self.regions[0]
        for clock in self.request("GET", "/clock")["regions"]:
            if clock["region"] == region:
                return parse_timestamp(clock["now"]).astimezone(timezone.utc)
        raise MeridianError(f"the cluster has no region {region}")

    def advance_clock(self, by: timedelta | float, region: str | None = None) -> None:
        """Moves the time forward, by a `timedelta` or by seconds, in all regions or in one."""
        seconds = by.total_seconds() if isinstance(by, timedelta) else by
        if seconds < 0 or seconds != int(seconds):
            raise MeridianError(f"the clock moves forward by whole seconds, not by {seconds}")
        where = {"region": region} if region else {}
        self.request("POST", "/clock/advance", {"seconds": int(seconds)} | where)

    def create_imported_key(
        self,
        regions: Sequence[str] | None = None,
        *,
        alias: str | None = None,
        material: bytes | None = None,
    ) -> str:
        """Creates a multi-Region key, imports 32 bytes in each of these regions, and returns its ID
        once it is enabled in all. The first region is the primary. By default the key is in all
        regions, and its material is random."""
        if isinstance(regions, str):
            raise MeridianError(f"regions is a list: write [{regions!r}]")
        primary, *replicas = regions or self.regions
        flags = [f"--endpoint={self.endpoint}", "--output=json", f"--region={primary}"]
        flags += ["--origin=external", "--multi-region"]
        flags += [f"--replicate-to={replica}" for replica in replicas]
        flags += [f"--material={'random' if material is None else '/dev/stdin'}"]
        flags += [f"--alias={alias}"] if alias else []
        return run_json(["key", "create", *flags], stdin=material or b"")["key_id"]

    def wait_until_regions_agree(self, timeout: float = 30.0) -> None:
        """Waits until every region has every change, for at most so many seconds."""
        url = f"{self.endpoint}/convergence?timeout_ms={round(timeout * 1000)}"
        answer = send("GET", url, timeout=timeout + CALL_S)
        if not answer["converged"]:
            raise MeridianError(f"the regions do not agree after {timeout:g} s: {answer['reason']}")

    def fault(self, **fault: Any) -> Fault:
        """Any fault, as `POST /chaos/faults` takes it:
        `fault(link={"from": "us-east-1", "to": "eu-west-1"}, cut={})`."""
        return Fault(self, self.request("POST", "/chaos/faults", fault)["id"])

    def cut(self, one: str, other: str) -> Fault:
        """Nothing passes between two regions. Clients reach both."""
        return self.fault(link={"from": one, "to": other, "both_directions": True}, cut={})

    def crash(self, region: str) -> Fault:
        """A region is down. It starts again from its disks."""
        return self.fault(region=region, crash={})

    def refuse(
        self,
        region: str,
        code: str = "ThrottlingException",
        operation: str | None = None,
        first: int | None = None,
    ) -> Fault:
        """Calls are refused: all, those of one operation, or only the first few."""
        calls = {"region": region} | ({"operation": operation} if operation else {})
        return self.fault(calls=calls, refuse={"code": code}, **({"first": first} if first else {}))

    def lose_answers(
        self, region: str, operation: str | None = None, first: int | None = None
    ) -> Fault:
        """Calls are carried out, and their answers are lost."""
        calls = {"region": region} | ({"operation": operation} if operation else {})
        return self.fault(calls=calls, lose={}, **({"first": first} if first else {}))

    def stale(self, region: str, by_ms: int) -> Fault:
        """Reads in a region are answered from an older view, but never from one before now."""
        return self.fault(region=region, stale={"by_ms": by_ms})

    def set_profile(self, name: str) -> None:
        """How far the regions lag: `instant`, `aws-typical`, `aws-worst` or `adversarial`."""
        self.request("PUT", f"/chaos/profile/{name}")

    def heal(self) -> None:
        """Ends all faults."""
        self.request("DELETE", "/chaos/faults")

    def request(
        self, method: str, path: str, document: Any = None, accept: Sequence[int] = (200,)
    ) -> Any:
        """A request to one of the cluster's own pages, and its answer."""
        return send(method, self.endpoint + path, document, accept)
