"""The packages in clients/ as clients of the matrix. Their one key helper creates the key."""

import os
import signal
import subprocess
from contextlib import suppress

from client_programs import send
from drivers import Driver

START = {"call": "start"}
CREATE = {
    "call": "create_imported_key",
    "alias": "orders",
    "regions": ["us-east-1", "eu-west-1", "ap-southeast-2"],
}


class Fixture(Driver):
    steps = ("create", "replicate", "import")
    has_single_steps = False

    def __init__(self, command, *arguments):
        self.command = command
        super().__init__(*arguments)

    def start(self):
        self.process = self.spawn(*self.command, stdin=subprocess.PIPE, start_new_session=True)
        self.cleanup.callback(self.stop)
        assert "error" not in send(self.process, START)

    def stop(self):
        """Also stops the `meridian` command that the helper runs."""
        if self.process.poll() is None:
            with suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)

    def create_everywhere(self):
        response = send(self.process, CREATE)
        assert "error" not in response, response
        output, _ = self.process.communicate()
        assert self.process.returncode == 0, output
        return response["value"]
