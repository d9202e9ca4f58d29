"""No state that a seed file gives a key counts as a violation of a guarantee."""

import json
from itertools import product
from pathlib import Path

from cluster import EU, US
from harness import program, result_of

STATES = ("Enabled", "Disabled", "PendingDeletion")
DESCRIBES_AND_ENABLES = """
for region in ("us-east-1", "eu-west-1"):
    keys = kms("ListKeys", region)["Keys"]
    assert len(keys) == 18
    for key in keys:
        for write in ("CancelKeyDeletion", "EnableKey", "DisableKey"):
            metadata = kms("DescribeKey", region, KeyId=key["KeyId"])["KeyMetadata"]
            assert metadata["Description"] == region
            kms(write, region, KeyId=key["KeyId"])
"""


def test_every_seeded_state_passes_the_checks(tmp_path: Path) -> None:
    keys = [
        {
            "name": f"{origin}-{primary}-{replica}",
            "region": US,
            "replicas": [EU],
            "origin": origin,
            "materials": [1, 2],
            "state": primary,
            "description": US,
            "overrides": {EU: {"state": replica, "description": EU}},
        }
        for origin, primary, replica in product(("AWS_KMS", "EXTERNAL"), STATES, STATES)
    ]
    seed = tmp_path / "seed.yaml"
    seed.write_text(json.dumps({"version": 4, "keys": keys}))
    result_of("--seed-file", seed, *program(DESCRIBES_AND_ENABLES), cwd=tmp_path)
