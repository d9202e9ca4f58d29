"""The faults of the matrix. Each one proves that it acted."""

import time

from cluster import EU, US
from observer import EXPOSURE_S

# The request of each step, and the regions in which request faults strike it.
REQUESTS = {
    "create": ("CreateKey", [US]),
    "replicate": ("ReplicateKey", [US]),
    "import": ("ImportKeyMaterial", [US, EU]),
    "import_new": ("ImportKeyMaterial", [US, EU]),
    "rotate": ("RotateKeyOnDemand", [US]),
}


class NoFault:
    """The story calls `before`, starts the client, calls `during`, and `after` once it is done."""

    # Whether it selects the step's requests itself, and so can be added before an earlier step.
    selects_requests = False

    def __init__(self, observer, step):
        self.observer = observer
        self.step = step
        self.ids = []
        self.earlier = {it["id"] for it in observer.requests()}

    def before(self):
        pass

    def during(self, client):
        pass

    def after(self):
        pass

    def add(self, **fault):
        self.ids.append(self.observer.http("POST", "/chaos/faults", fault)["id"])

    def remove(self):
        for fault_id in self.ids:
            self.observer.http("DELETE", f"/chaos/faults/{fault_id}")

    def requests(self):
        return [it for it in self.observer.requests() if it["id"] not in self.earlier]

    def reachable(self, region):
        nodes = self.observer.cluster.region_status(region)["nodes"]
        return {it["id"] for it in nodes if it["reachable"]}

    def wait_for_restart(self, region):
        self.observer.wait("the nodes to restart", lambda: len(self.reachable(region)) == 3)
        self.observer.wait("a leader", lambda: self.observer.cluster.get("/health")[0] == 200)


class RequestFault(NoFault):
    selects_requests = True

    def before(self):
        operation, regions = REQUESTS[self.step]
        for region in regions:
            self.add(calls={"region": region, "operation": operation}, **self.effect)

    def after(self):
        operation, regions = REQUESTS[self.step]

        def has_acted():
            sent = [it for it in self.requests() if it.get("operation") == operation]
            called = {it["region"] for it in sent} & set(regions)
            failed = [it["region"] for it in sent if it["result"] == self.code]
            return called and all(failed.count(it) >= self.effect["first"] for it in called)

        self.observer.wait(f"{self.code} in the request log", has_acted)
        self.remove()


class Throttling(RequestFault):
    code = "ThrottlingException"
    effect = {"refuse": {"code": code}, "first": 2}


class LostResponse(RequestFault):
    code = "DependencyTimeoutException"
    effect = {"lose": {}, "first": 1}


class Outage(NoFault):
    """Blocks the step, so it ends while the client is running."""

    def during(self, client):
        self.observer.wait("the client to meet the outage", self.has_acted, client)
        time.sleep(EXPOSURE_S)
        self.remove()

    def has_written(self):
        """Whether the client made a change that must cross regions. CreateKey is not one."""
        operation, _ = REQUESTS["replicate" if self.step == "create" else self.step]
        return any(
            (it.get("operation"), it["result"]) == (operation, "ok") for it in self.requests()
        )


class CutLink(Outage):
    def before(self):
        self.add(link={"from": US, "to": EU, "both_directions": True}, cut={})

    def has_acted(self):
        return self.has_written() and self.observer.fired("link cut") > 0


class CrashedPrimary(Outage):
    region = US

    def before(self):
        self.add(region=self.region, crash={})
        self.observer.wait("the crash", lambda: not self.reachable(self.region))

    def has_acted(self):
        results = {it["result"] for it in self.requests() if it.get("region") == self.region}
        return bool(results - {"ok"}) or self.has_written()

    def during(self, client):
        super().during(client)
        self.wait_for_restart(self.region)


class CrashedReplica(CrashedPrimary):
    region = EU


class CrashedLeader(NoFault):
    """The step starts during the primary region's election, and ends without the old leader."""

    def leader(self):
        return self.observer.cluster.region_status(US).get("leader")

    def before(self):
        self.crashed = self.observer.wait("a leader", self.leader)
        self.add(node=f"{US}/leader", crash={})

    def during(self, client):
        self.observer.wait(
            "a new leader", lambda: self.leader() not in (None, self.crashed), client
        )

    def after(self):
        assert self.crashed not in self.reachable(US)
        self.remove()
        self.wait_for_restart(US)


FAULTS = {
    "none": NoFault,
    "cut_link": CutLink,
    "crashed_leader": CrashedLeader,
    "crashed_primary": CrashedPrimary,
    "crashed_replica": CrashedReplica,
    "throttling": Throttling,
    "lost_response": LostResponse,
}
