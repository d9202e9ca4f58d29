"""One driver per client. A driver neither retries nor waits: that is the client's job."""

import json
import os
import subprocess
from contextlib import ExitStack
from pathlib import Path

import rotate_boto3
from cluster import AP, EU, US, binary
from programs import node_modules, program

REGIONS = (US, EU, AP)
# Selects the default account, which is also that of unsigned requests.
ACCESS_KEY_ID = "test"
STEPS = ("create", "replicate", "import", "import_new", "rotate")


class Driver:
    """The story calls `create_everywhere()`, or else `create()`, `replicate(key)` and
    `import_first(key)`. Then it calls `import_new(key)` and `rotate(key, material_id)`.
    `create` also imports into the primary, because only an enabled key can be replicated.

    The environment points at the cluster. Each call runs in a thread, which `cleanup` must end.
    """

    # The steps that the client itself performs. Faults strike only at these.
    steps = STEPS
    # False if the client can only `create_everywhere`.
    has_single_steps = True

    def __init__(self, cluster, directory: Path, cleanup: ExitStack):
        self.cluster = cluster
        self.directory = directory
        self.cleanup = cleanup
        self.start()

    def start(self):
        """Prepares the client, before any fault."""

    def spawn(self, *command, **options) -> subprocess.Popen:
        options = {"cwd": self.directory, "stdout": subprocess.PIPE, "text": True} | options
        process = subprocess.Popen(command, **options)
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.terminate)
        return process

    def run(self, *command, **options) -> str:
        """The output of a command that must succeed."""
        process = self.spawn(*command, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, **options)
        output, errors = process.communicate()
        assert process.returncode == 0, f"{errors}{output}{command}"
        return output


class Boto3(Driver):
    """examples/rotate_boto3.py"""

    def start(self):
        self.keys = self.connect()
        self.cleanup.callback(setattr, self.keys, "deadline", 0)

    def connect(self):
        return rotate_boto3.ImportedKeys(REGIONS)

    def create_everywhere(self):
        key = self.create()
        self.replicate(key)
        self.import_first(key)
        return key

    def create(self):
        key = self.keys.create()
        self.import_into_primary(key)
        return key

    def import_into_primary(self, key):
        self.material = os.urandom(32)
        self.material_id = self.keys.import_into_primary(key, self.material)

    def replicate(self, key):
        self.keys.replicate(key)

    def import_first(self, key):
        self.keys.import_into_replicas(key, self.material, self.material_id)

    def import_new(self, key):
        self.import_into_primary(key)
        self.keys.import_into_replicas(key, self.material, self.material_id)

    def rotate(self, key, material_id):
        self.keys.rotate(key, material_id)


class Grpc(Boto3):
    """examples/rotate_grpc.py, which has the same methods."""

    def connect(self):
        # The import compiles the stubs, which collecting the tests should not.
        import rotate_grpc

        return rotate_grpc.ImportedKeys(self.cleanup.enter_context(rotate_grpc.connect()), REGIONS)


class Cli(Driver):
    """`meridian key`"""

    def key(self, *arguments):
        return self.run(binary(), "key", *arguments, "--output=json")

    def create_everywhere(self):
        return self.create_with(f"--replicate-to={EU},{AP}", "--alias=orders")

    def create(self):
        return self.create_with("--multi-region", "--save=first.bin")

    def create_with(self, *flags):
        created = self.key(
            "create", f"--region={US}", "--origin=external", "--material=random", *flags
        )
        return json.loads(created)["key_id"]

    def replicate(self, key):
        self.key("replicate", key, f"--to={EU},{AP}")

    def import_first(self, key):
        self.key("import", key, "--again", "--material=first.bin")

    def import_new(self, key):
        self.key("import", key, "--random", "--all-regions")

    def rotate(self, key, material_id):
        ready = ("--material-state=PENDING_ROTATION", f"--material-id={material_id}")
        self.key("wait", key, *ready, f"--region={US}")
        self.key("rotate", key)


class Console(Driver):
    """The console's buttons, in Chromium."""

    script = Path(__file__).with_name("console_driver.mjs")

    def start(self):
        program("chromium")
        variables = os.environ | {"NODE_PATH": str(node_modules())}
        self.browser = self.spawn(
            program("node"), self.script, stdin=subprocess.PIPE, env=variables
        )
        self.cleanup.callback(self.browser.stdin.close)
        self.send("open", self.cluster.endpoint)

    def send(self, *command):
        print(json.dumps(command), file=self.browser.stdin, flush=True)
        response = json.loads(self.browser.stdout.readline())
        assert "error" not in response, response["error"]
        return response.get("result")

    def create_everywhere(self):
        return self.send("create", US, True)

    def create(self):
        return self.send("create", US, False)

    def replicate(self, key):
        for region in EU, AP:
            self.send("press", f"Replicate to {region}")

    def import_first(self, key):
        for region in EU, AP:
            self.send("press", f"Import M1 into {region}")

    def import_new(self, key):
        self.send("press", "Import new key material everywhere")

    def rotate(self, key, material_id):
        self.send("press", "Rotate to M2")
