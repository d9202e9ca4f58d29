"""Attacks of every kind that overlap, in an order that a seed repeats."""

import os
import random
import shutil
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from itertools import permutations
from pathlib import Path

import pytest

from clients import Client, Journal, Worker
from machines import REGIONS, Machines, wait
from nemeses import ANYWHERE, BETWEEN, ONCE, dropped

SECONDS = float(os.environ.get("MERIDIAN_ATTACK_SECONDS", 600))
# After each round everything heals, and the regions have to hear each other again.
ROUND_S = 30.0
LASTS_S = (1.0, 12.0)
HEARS_S = 30.0

# The final check reads all that the clients have written, so it grows with the run.
pytestmark = [pytest.mark.slow, pytest.mark.timeout(2 * SECONDS + 600)]


@pytest.fixture
def draw() -> random.Random:
    seed = os.environ.get("MERIDIAN_SEED") or str(random.getrandbits(32))
    print(f"\nMERIDIAN_SEED={seed} repeats the order of these attacks")
    return random.Random(seed)


def test_nothing_is_lost_while_attacks_overlap(machines: Machines, draw: random.Random):
    attacks: Counter[str] = Counter()
    slowest = 0.0
    end = time.monotonic() + SECONDS
    while time.monotonic() < end:
        attacks.update(strike(machines, draw))
        ended = [it for it in machines.all if not it.runs()]
        assert not ended, f"{ended[0]} has ended: {ended[0].said()[-2000:]}"
        healed = time.monotonic()
        hear(machines)
        slowest = max(slowest, time.monotonic() - healed)
        machines.start_all()
    print(f"{attacks.total()} attacks: {dict(attacks)}")
    print(f"the regions heard each other again within {slowest:.1f} s")


def test_a_region_that_is_put_back_under_attack_gets_its_rotations_again(
    own_machines: Machines, tmp_path: Path, draw: random.Random
):
    machines = own_machines
    worker = Worker(Client(machines.all), Journal())
    keys = [worker.create(*regions) for regions in permutations(REGIONS)]
    restored = machines.of(draw.choice(REGIONS))
    others = [it for it in machines.all if it not in restored]

    def rotate() -> None:
        for key in keys:
            worker.rotate(key)
            worker.encrypt(key)

    for machine in restored:
        machine.kill()
        shutil.copytree(machine.data, tmp_path / "backup" / machine.name)
    machines.start_all()
    rotate()
    with dropped(others, restored, part=50):
        for machine in restored:
            machine.kill()
            shutil.rmtree(machine.data)
            shutil.copytree(tmp_path / "backup" / machine.name, machine.data)
        for machine in restored:
            machine.start()
        strike(machines, draw)
    machines.start_all()
    worker.journal.check(Client(machines.all))
    rotate()
    worker.journal.check(Client(machines.all))


def strike(machines: Machines, draw: random.Random) -> list[str]:
    """One round: a few links, and every other machine."""
    attacks: list[tuple[str, AbstractContextManager[None]]] = []
    for _ in range(3):
        some, others = draw.sample(REGIONS, 2)
        what = draw.choice(list(BETWEEN))
        attack = BETWEEN[what](machines.of(some), machines.of(others))
        attacks.append((f"{what}: {some}, {others}", attack))
    for region in REGIONS:
        one, other, _ = draw.sample(machines.of(region), 3)
        for machine, kinds in (one, ONCE), (other, ANYWHERE):
            what = draw.choice(list(kinds))
            attacks.append((f"{what}: {machine}", kinds[what](machine)))
    began = time.monotonic()

    def carry_out(what: str, attack: AbstractContextManager[None], at: float, lasts: float) -> str:
        time.sleep(at)
        with attack:
            print(f"{time.monotonic() - began:4.1f} s: {what}, for {lasts:.1f} s")
            time.sleep(lasts)
        return what.split(":")[0]

    with ThreadPoolExecutor(len(attacks)) as pool:
        under_way = []
        for what, attack in attacks:
            lasts = draw.uniform(*LASTS_S)
            at = draw.uniform(0, ROUND_S - lasts)
            under_way.append(pool.submit(carry_out, what, attack, at, lasts))
        return [it.result() for it in under_way]


def hear(machines: Machines) -> None:
    """A key of each region arrives in all others."""
    client = Client(machines.all)
    keys = []
    for region in REGIONS:
        made = client.insist(region, "CreateKey", MultiRegion=True)["KeyMetadata"]["KeyId"]
        for other in REGIONS:
            if other != region:
                exists = "AlreadyExistsException"
                client.insist(region, "ReplicateKey", exists, KeyId=made, ReplicaRegion=other)
                keys.append((other, made))
    for region, key in keys:
        wait("a replica", lambda: client.answers(region, "DescribeKey", KeyId=key), HEARS_S)
