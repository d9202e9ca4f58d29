"""Caches a data key for this many seconds, and expects new material after a rotation."""

import sys
import time
from datetime import datetime, timedelta

from rotation import material, start_rotation

key, cached = start_rotation()
expires = datetime.now() + timedelta(seconds=float(sys.argv[1]))
while (latest := material(key)) == cached:
    time.sleep(1)
if datetime.now() > expires:
    cached = latest
assert cached == latest, "the cache has outlived the rotation"
