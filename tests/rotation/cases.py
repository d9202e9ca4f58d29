"""The dimensions of the matrix, and the cases that the quick and the full suite run."""

from itertools import combinations, product
from typing import NamedTuple

from drivers import STEPS, Boto3, Cli, Console, Grpc
from story_faults import FAULTS

CLIENTS = {"cli": Cli, "boto3": Boto3, "grpc": Grpc, "console": Console}
# The cheapest values come first, and are preferred.
PROFILES = ("instant", "aws-typical", "always-stale", "aws-worst")
CLUSTERS = ("up", "nodes")


class Case(NamedTuple):
    client: str
    profile: str
    fault: str
    # Where the fault strikes. None without a fault.
    step: str | None
    cluster: str

    def __str__(self):
        return "-".join(filter(None, self))


QUICK = [
    Case("cli", "aws-typical", "lost_response", "create", "up"),
    Case("cli", "instant", "crashed_replica", "replicate", "up"),
    Case("boto3", "instant", "cut_link", "import_new", "nodes"),
    Case("boto3", "instant", "crashed_leader", "import", "up"),
    Case("grpc", "aws-worst", "none", None, "up"),
    Case("grpc", "always-stale", "lost_response", "import_new", "up"),
    Case("grpc", "instant", "crashed_primary", "rotate", "up"),
    Case("console", "instant", "throttling", "import_new", "up"),
]


def is_possible(case: Case) -> bool:
    driver = CLIENTS[case.client]
    if case.fault == "none":
        return case.step is None
    # A crash or a cut cannot be timed to start in the middle of one call.
    is_inside_call = case.step in ("replicate", "import") and not driver.has_single_steps
    return case.step in driver.steps and (FAULTS[case.fault].selects_requests or not is_inside_call)


def cover_pairs(candidates: list[Case], chosen: list[Case]) -> list[Case]:
    """Greedily picks further cases until every pair of values is in one."""
    pairs = {case: set(combinations(case, 2)) for case in candidates}
    missing = set().union(*pairs.values()).difference(*(pairs[it] for it in chosen))
    added = []
    while missing:
        added.append(max(candidates, key=lambda it: len(pairs[it] & missing)))
        missing -= pairs[added[-1]]
    return added


_PRODUCT = product(CLIENTS, PROFILES, FAULTS, (None, *STEPS), CLUSTERS)
POSSIBLE = [case for case in map(Case._make, _PRODUCT) if is_possible(case)]
SLOW = cover_pairs(POSSIBLE, QUICK)
