"""Finds the cluster for a test: a process that is reset between tests, one that `meridian test`
lends, or the one that MERIDIAN_ENDPOINT names."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from meridian_kms.cluster import Cluster, _leased
from meridian_kms.command import MeridianError
from meridian_kms.environment import user_environment

# Tests with other regions or another seed need another process.
IDLE_PROCESSES_MAX = 4


class ClusterPool:
    """The clusters of one test process."""

    def __init__(self) -> None:
        # By regions and digest of the seed file; the least recently used one first.
        self._idle: dict[tuple[tuple[str, ...], bytes | None], Cluster] = {}
        self._running: dict[str, Cluster] = {}

    @contextmanager
    def for_test(self, regions: Sequence[str] | None, seed_file: Path | None) -> Iterator[Cluster]:
        """A clean cluster, unless MERIDIAN_ENDPOINT names one and the test asks for no other."""
        user = user_environment()
        if harness := user.get("MERIDIAN_HARNESS"):
            with _leased(harness, regions, seed_file) as cluster:
                yield cluster
        elif user.get("MERIDIAN_ENDPOINT") and not regions and not seed_file:
            yield self._already_running(user["MERIDIAN_ENDPOINT"], may_reset=False)
        else:
            with self._reused(regions, seed_file) as cluster:
                yield cluster

    @contextmanager
    def copy_for_test(
        self, endpoint: str, regions: Sequence[str] | None, seed_file: Path | None
    ) -> Iterator[Cluster]:
        """A cluster with the keys that the one at `endpoint` has now."""
        harness = user_environment().get("MERIDIAN_HARNESS")
        if not harness:
            raise MeridianError("only `meridian test` and `meridian hunt` copy keys")
        with _leased(harness, regions, seed_file, endpoint) as cluster:
            yield cluster

    @contextmanager
    def for_session(self, seed_file: Path | None) -> Iterator[Cluster]:
        """A cluster that no test gets from `for_test`, unless MERIDIAN_ENDPOINT names it."""
        user = user_environment()
        harness, endpoint = user.get("MERIDIAN_HARNESS"), user.get("MERIDIAN_ENDPOINT")
        if harness and seed_file:
            with _leased(harness, None, seed_file) as cluster:
                yield cluster
        elif endpoint and not seed_file:
            yield self._already_running(endpoint, may_reset=bool(harness))
        else:
            with Cluster(seed_file=seed_file) as cluster:
                yield cluster

    def close(self) -> None:
        for cluster in [*self._idle.values(), *self._running.values()]:
            cluster.stop()
        self._idle.clear()
        self._running.clear()

    def _already_running(self, endpoint: str, may_reset: bool) -> Cluster:
        if endpoint not in self._running:
            self._running[endpoint] = Cluster(endpoint=endpoint)
        cluster = self._running[endpoint]
        cluster._may_reset = may_reset
        return cluster

    @contextmanager
    def _reused(self, regions: Sequence[str] | None, seed_file: Path | None) -> Iterator[Cluster]:
        digest = hashlib.sha256(seed_file.read_bytes()).digest() if seed_file else None
        key = (tuple(regions or ()), digest)
        cluster = self._idle.pop(key, None)
        if cluster is None or not _reset_or_stop(cluster):
            cluster = Cluster(regions, seed_file=seed_file)
        try:
            yield cluster
        finally:
            self._idle[key] = cluster
            if len(self._idle) > IDLE_PROCESSES_MAX:
                self._idle.pop(next(iter(self._idle))).stop()


def _reset_or_stop(cluster: Cluster) -> bool:
    """False if the last test stopped it, or its seed enforces credentials that we do not have."""
    if cluster._process and cluster._process.is_running():
        try:
            cluster.reset()
            return True
        except (MeridianError, OSError):
            pass
    cluster.stop()
    return False
