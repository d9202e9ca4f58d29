"""The CloudHSM clusters that tests build key stores on."""

import json
from pathlib import Path


def cluster_id(name: str) -> str:
    return f"cluster-{name:a<11}"


NAMES = "shown life deleted wrong once twice new first other states eleventh specimens canary a"
FAULTY = "inactive broken stranger"
TEN = [f"store{letter}" for letter in "bcdefghijk"]
# A part of a seed.
LISTED = {"cloud_hsm_clusters": [cluster_id(it) for it in (*NAMES.split(), *FAULTY.split(), *TEN)]}


def seed_in(directory: Path) -> Path:
    """A seed that lists them, and nothing else."""
    file = directory / "hsm-clusters.json"
    file.write_text(json.dumps({"version": 1, **LISTED}))
    return file
