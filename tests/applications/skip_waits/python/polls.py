"""Polls for a rotation, for at most this many seconds."""

import sys
import time

from rotation import material, start_rotation

key, old = start_rotation()
deadline = time.monotonic() + float(sys.argv[1])
while material(key) == old:
    if time.monotonic() > deadline:
        raise TimeoutError("the rotation takes too long")
    time.sleep(1)
