"""Sends the pairs of one key state: `pair_program.py oracle|races|hide STATE`.

It reads input.json, and writes output.json. Each first write is a test of its own, for which the
program reports the events that a test runner's plugin would.
"""

import functools
import json
import sys
from contextlib import contextmanager
from pathlib import Path

from pair_requests import WRITES, Request
from pair_states import STATES, Key, control, is_error, report, send_http


def answers_of_twins(new_key, requests):
    """Each request sees the same state, because a twin replaces the key after an accepted write."""
    answers, key = {}, None
    for request in requests:
        key = key or new_key()
        answers[str(request)] = answer = key.ask(request)
        if request.name in WRITES and not is_error(answer):
            key = None
    return answers


def key_after(state, write):
    key = Key(state)
    key.write(write)
    key.settle(write)
    return key


def oracle(state, write_names):
    """For each write that the state accepts, the answers that it changes: [older, true]."""
    requests, writes = STATES[state].requests(), STATES[state].requests(write_names)
    older = answers_of_twins(functools.partial(Key, state), dict.fromkeys(requests + writes))
    # A write that the older state accepts is decided on the true state, so it cannot race.
    candidates = [it for it in requests if it.name not in WRITES or is_error(older[str(it)])]
    changes = {}
    for write in writes:
        if not is_error(older[str(write)]):
            true = answers_of_twins(functools.partial(key_after, state, write), candidates)
            changes[str(write)] = {
                it: [older[it], true[it]] for it in true if older[it] != true[it]
            }
    return changes


@contextmanager
def reported_test(state, write):
    """Sends the write, and yields a function that sends a request after it."""
    report(event="enter", test=write, phase="setup")
    key = Key(state)
    report(event="enter", test=write, phase="body")
    send = functools.partial(send_http, application_file=write)
    key.write(Request.parse(write), send)
    key.settle(Request.parse(write))
    yield functools.partial(key.ask, send=send)
    report(event="end", test=write, outcome="passed")


def races(state, writes):
    """Sends every request after each write."""
    requests = STATES[state].requests()
    for write in writes:
        with reported_test(state, write) as ask:
            for request in requests:
                if request.name not in WRITES:
                    ask(request)
            # A request's races are found when it arrives. Throttling keeps the second writes from
            # changing the key, which saves a twin for each.
            for region in STATES[state].regions:
                fault = {"calls": {"region": region}, "refuse": {"code": "ThrottlingException"}}
                control("POST", "/chaos/faults", fault)
            for request in requests:
                if request.name in WRITES:
                    assert ask(request) == "ThrottlingException"


def hide(state, requests_by_write):
    """The answers to these requests. They share a key, because a stale write has no effect."""
    answers = {}
    for write, requests in requests_by_write.items():
        with reported_test(state, write) as ask:
            answers[write] = {it: ask(Request.parse(it)) for it in requests}
    return answers


if __name__ == "__main__":
    mode = {"oracle": oracle, "races": races, "hide": hide}[sys.argv[1]]
    output = mode(sys.argv[2], json.loads(Path("input.json").read_text()))
    Path("output.json").write_text(json.dumps(output))
