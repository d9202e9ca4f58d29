"""Rotates a key in a child process, with a timeout of this many seconds."""

import subprocess
import sys

command = [sys.executable, "polls.py", "300"]
try:
    subprocess.run(command, capture_output=True, check=True, timeout=float(sys.argv[1]))
except subprocess.TimeoutExpired:
    raise TimeoutError("the child takes too long") from None
