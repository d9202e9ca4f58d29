"""A copy of examples/failover on a port of its own."""

import json
import shutil
import sys
from contextlib import closing, contextmanager
from pathlib import Path

from cluster import binary
from hunting import Project
from node_processes import ReservedPorts

EXAMPLE = Path(__file__).resolve().parents[2] / "examples/failover"
COMMAND = [sys.executable, "server.py"]
NO_FAILOVER = ("server.py", '["us-east-1", "eu-west-1"]', '["us-east-1"]')
NO_TIMEOUT = ("server.py", "read_timeout=1, ", "")
NO_ALIAS = (
    "keys.yaml",
    "    materials",
    "    overrides: {eu-west-1: {aliases: []}}\n    materials",
)
NO_OLD_MATERIAL = (
    "keys.yaml",
    "[1, 2]",
    "[{number: 1, state: NON_CURRENT, regions: [us-east-1]}, {number: 2, state: CURRENT}]",
)
OUTAGE = {
    "step": "down",
    "at": "500ms",
    "for": "3s",
    "fault": "refuse us-east-1 ServiceUnavailable",
}


class ExampleService(Project):
    @property
    def url(self):
        return f"http://127.0.0.1:{self.variables['PORT']}/orders"

    def edit(self, name, old, new):
        text = (self.directory / name).read_text()
        assert text.count(old) == 1
        (self.directory / name).write_text(text.replace(old, new))

    def write_scenario(self, timeline, limits=(), **service):
        defaults = {"command": COMMAND, "probes": [{"http": {"url": self.url}}], "timeout": "30s"}
        scenario = {"version": 4, "name": "outage", "timeline": timeline, "limits": limits}
        (self.directory / "s.yaml").write_text(
            json.dumps(scenario | {"service": defaults | service})
        )

    def meridian(self, *arguments, code):
        finished = self.run([binary(), *arguments], code)
        return finished.stdout + finished.stderr

    def test(self, *arguments, code):
        """The JSON of the only run of `meridian test`, with what it printed as `printed`."""
        finished = self.run(
            [binary(), "test", "--seed-file=keys.yaml", "--output=json", *arguments], code
        )
        [run] = json.loads(finished.stdout)["runs"]
        return run | {"printed": finished.stderr}


@contextmanager
def example_service(directory):
    with closing(ReservedPorts()) as ports:
        yield ExampleService(
            shutil.copytree(EXAMPLE, directory / "service"), {"PORT": str(ports.reserve())}
        )
