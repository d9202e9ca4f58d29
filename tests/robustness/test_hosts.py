"""What machines do to the processes on them."""

import re
import resource
import socket
import time
from contextlib import suppress

import pytest

from calls import DAY_S
from clients import Client
from cluster import AP, EU, US
from machines import DOOR, Machines, wait
from nemeses import full, paused, wrong_clock
from wire import CONTENT_TYPE

# A region finds another leader within this time.
GOES_ON_S = 5.0
# A node that has answered is handed writes for a second, without being asked whether it hangs.
TRUSTED_S = 1.5


@pytest.mark.parametrize("leads", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_calls_go_on_while_a_node_hangs(machines: Machines, leads: bool):
    leader = machines.leader(EU)
    hung = next(it for it in machines.of(EU) if (it is leader) == leads)
    client = Client(machines.of(US))
    key = client.call(EU, "CreateKey")["KeyMetadata"]["KeyId"]
    with paused(hung):
        slowest, trusted_until = 0.0, time.monotonic() + TRUSTED_S
        for number in range(100):
            began = time.monotonic()
            # Nobody knows what became of a write that the node was handed.
            write = client.insist if leads or began < trusted_until else client.call
            write(EU, "UpdateKeyDescription", KeyId=key, Description=str(number))
            client.call(EU, "Encrypt", KeyId=key, Plaintext="aGk=")
            slowest = max(slowest, time.monotonic() - began)
    print(f"the slowest took {slowest:.1f} s")
    assert slowest < GOES_ON_S


def test_no_call_fails_while_nodes_are_started_again(machines: Machines):
    client = Client(machines.of(US))
    key = client.call(EU, "CreateKey")["KeyMetadata"]["KeyId"]
    leader = machines.leader(EU)
    for machine in leader, next(it for it in machines.of(EU) if it is not leader):
        ending = machine.ask_to_end()
        calls = 0
        while ending.poll() is None or calls < 100:
            client.call(EU, "UpdateKeyDescription", KeyId=key, Description=str(calls))
            calls += 1
        machine.start()
        wait(f"{machine} is back", lambda: machine.is_with(machines.leader(EU)), 30)


def test_a_clock_that_is_ahead_makes_nothing_fall_due(machines: Machines):
    client = Client(machines.all)
    key = client.call(US, "CreateKey")["KeyMetadata"]["KeyId"]
    client.call(US, "ScheduleKeyDeletion", KeyId=key, PendingWindowInDays=30)
    wrong = machines.leader(US)
    other = client.call(US, "CreateKey", Origin="EXTERNAL")["KeyMetadata"]["KeyId"]

    def clock() -> float:
        parameters = {"WrappingAlgorithm": "RSAES_OAEP_SHA_256", "WrappingKeySpec": "RSA_2048"}
        given = client.call(US, "GetParametersForImport", KeyId=other, **parameters)
        return given["ParametersValidTo"] - DAY_S

    with wrong_clock(wrong, "+40d"):
        wait("another node leads", lambda: machines.leader(US) is not wrong, 30)
        assert "clock differs from that of most nodes" in wrong.said()
        before = clock()
        wait("time goes on", lambda: clock() > before, 10)
        assert abs(clock() - time.time()) < 60
        state = client.call(US, "DescribeKey", KeyId=key)["KeyMetadata"]["KeyState"]
        assert state == "PendingDeletion"


def test_a_region_reads_while_its_disks_are_full_and_writes_when_there_is_room(machines: Machines):
    client, impatient = Client(machines.all), Client(machines.all, timeout_s=2)
    key = client.call(EU, "CreateKey")["KeyMetadata"]["KeyId"]
    # Other tests damage files on purpose.
    damages = lambda: sum(it.said().count("is corrupt") for it in machines.of(EU))  # noqa: E731
    before = damages()
    with full(*machines.of(EU)):
        described = {"KeyId": key, "Description": "x" * 8000}
        wait(
            "the disks are full",
            lambda: not impatient.answers(EU, "UpdateKeyDescription", **described)
            and any(it.gauges()["disk_full"] for it in machines.of(EU)),
            60,
        )
        for _ in range(20):
            client.call(EU, "Encrypt", KeyId=key, Plaintext="aGk=")
            client.call(EU, "DescribeKey", KeyId=key)
        for machine in machines.of(EU):
            status, page = machine.get("/ready")
            assert status == 503 and '"status":"disk full","reads":true' in page
        assert all(it.runs() for it in machines.of(EU))
    wait("writes", lambda: impatient.answers(EU, "UpdateKeyDescription", **described), 30)
    for machine in machines.of(EU):
        machine.kill()
    machines.start_all()
    assert damages() == before


def test_a_crash_leaves_no_memory_on_a_disk(machines: Machines):
    assert resource.prlimit(machines.all[0].process.pid, resource.RLIMIT_CORE) == (0, 0)


@pytest.mark.slow
def test_strangers_who_only_begin_leave_room_for_others(machines: Machines):
    crowded = machines.of(AP)[1]
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    client = Client([crowded], timeout_s=5)
    body = b"x" * ((1 << 20) - 1)
    begun = (
        f"POST / HTTP/1.1\r\nHost: kms\r\nContent-Type: {CONTENT_TYPE}\r\n"
        f"X-Amz-Target: TrentService.Encrypt\r\nContent-Length: {len(body) + 1}\r\n\r\n"
    ).encode()
    strangers = []
    try:
        for number in range(2500):
            stranger = socket.create_connection((crowded.address, DOOR), timeout=30)
            strangers.append(stranger)
            if number < 1500:
                with suppress(ConnectionError):
                    stranger.sendall(begun + body)
        client.call(AP, "CreateKey")
        assert crowded.memory_bytes() < 500 << 20
        print(f"the node holds {crowded.memory_bytes() >> 20} MiB")
        assert re.search(r'dropped_total{reason="no_room"} [1-9]', crowded.get("/metrics")[1])
    finally:
        for stranger in strangers:
            stranger.close()
