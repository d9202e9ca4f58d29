"""See client_programs.py."""

import json
import os
import sys
from contextlib import ExitStack
from pathlib import Path

from meridian_kms import MeridianError
from meridian_kms.pool import ClusterPool

pool, test, faults = ClusterPool(), ExitStack(), {}


def start(regions=None, seed_file=None, real_aws=False):
    meridian = test.enter_context(pool.for_test(regions, seed_file and Path(seed_file)))
    test.enter_context(meridian.environment(real_aws=real_aws))
    calls.update(calls_of(meridian))
    return {it: getattr(meridian, it) for it in ("endpoint", "regions", "grpc_target")}


def keep(fault):
    faults[fault.id] = fault
    return fault.id


def getenv(name):
    return os.environ.get(name)


def calls_of(meridian):
    def create_imported_key(material=None, ms=None, **key):
        timeout = {"timeout": ms / 1000} if ms else {}
        return meridian.create_imported_key(
            material=material and material.encode(), **key, **timeout
        )

    return {
        "stop": test.close,
        "getenv": getenv,
        "reset": meridian.reset,
        "now": lambda region: meridian.now(region).timestamp(),
        "skip_time": lambda ms: meridian.skip_time(ms / 1000),
        "advance_clock": lambda ms, region=None: meridian.advance_clock(ms / 1000, region),
        "create_imported_key": create_imported_key,
        "wait_until_regions_agree": lambda ms: meridian.wait_until_regions_agree(ms / 1000),
        "cut": lambda regions: keep(meridian.cut(*regions)),
        "crash": lambda region: keep(meridian.crash(region)),
        "refuse": lambda **calls: keep(meridian.refuse(**calls)),
        "lose_answers": lambda **calls: keep(meridian.lose_answers(**calls)),
        "stale": lambda region, ms: keep(meridian.stale(region, ms)),
        "fault": lambda body: keep(meridian.fault(**body)),
        "heal_fault": lambda name: faults[name].heal(),
        "heal": meridian.heal,
        "set_profile": meridian.set_profile,
        "request": lambda method, path, body=None: meridian.request(method, path, body),
    }


calls = {"start": start}
for line in sys.stdin:
    arguments = json.loads(line)
    try:
        response = {"value": calls[arguments.pop("call")](**arguments)}
    except MeridianError as error:
        response = {"error": str(error)}
    print(json.dumps(response), flush=True)
test.close()
pool.close()
