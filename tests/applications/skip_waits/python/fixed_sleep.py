"""Assumes that a rotation is complete after this many seconds."""

import sys
import time

from rotation import material, start_rotation

key, old = start_rotation()
time.sleep(float(sys.argv[1]))
assert material(key) != old, "still the old material"
