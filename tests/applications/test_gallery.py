"""Replays that the console plays on a running cluster."""

import json
import urllib.request
from collections.abc import Iterator

import pytest
from cluster import EU, US, Cluster, started
from launcher import START_S, wait
from test_events import Reader


@pytest.fixture(scope="module")
def endpoint(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    directory = tmp_path_factory.mktemp("gallery")
    with started(Cluster(directory, (US, EU), nodes_per_region=3)) as cluster:
        yield cluster.endpoint


def ask(method: str, url: str) -> dict:
    request = urllib.request.Request(url, method=method)
    with urllib.request.urlopen(request, timeout=START_S) as answer:
        return json.load(answer)


def end(endpoint: str) -> str:
    return wait("the replay ends", lambda: ask("GET", f"{endpoint}/playing")["end"], START_S)


def test_a_replay_with_aliases_goes_the_same_way_twice(endpoint: str):
    for _ in range(2):
        ask("POST", f"{endpoint}/replays/created-but-not-replicated/play")
        assert end(endpoint) == "finished as expected"


def test_a_replay_calls_single_nodes_and_leaves_no_fault_when_it_is_stopped(endpoint: str):
    ask("POST", f"{endpoint}/replays/flapping-reads/play")
    Reader(endpoint).until(lambda it: it["type"] == "saw" and it["key"]["state"] == "Disabled")
    assert ask("GET", f"{endpoint}/chaos/faults")["faults"]
    ask("DELETE", f"{endpoint}/playing")
    assert end(endpoint) == "was stopped"
    assert not ask("GET", f"{endpoint}/chaos/faults").get("faults")
