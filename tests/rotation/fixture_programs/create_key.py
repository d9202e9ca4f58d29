"""See fixture_drivers.py."""

import sys

from meridian_kms import Cluster

with Cluster.start() as meridian:
    print("ready", flush=True)
    sys.stdin.read()
    print(meridian.create_imported_key(alias="orders"))
