"""Encrypts the records of tenants. Each `not REPAIRED` is a planted mistake."""

import os

REPAIRED = os.environ.get("REPAIRED") == "1"
