"""How long replicas and rotations take under the profiles that stand for AWS."""

import pytest

from calls import create_key, eventually, key_state, rotation_runs
from cluster import EU, US


@pytest.mark.parametrize(
    ("profile", "too_soon", "enough"), [("aws-typical", "5s", "1m"), ("aws-worst", "45s", "7m")]
)
def test_a_rotation_takes_its_time(links, profile, too_soon, enough):
    kms = links.kms(US)
    key = create_key(kms)["KeyId"]
    links.command("chaos", "profile", profile)
    kms.rotate_key_on_demand(KeyId=key)
    # Its end is fixed by now, and reads are to show the truth.
    links.heal()
    links.advance_clock(too_soon)
    assert rotation_runs(kms, key)
    links.advance_clock(enough)
    eventually(lambda: rotation_runs(kms, key), False)


def test_a_replica_is_made_however_slow_the_links_are(links):
    key = create_key(links.kms(US), MultiRegion=True)["KeyId"]
    links.command("chaos", "profile", "aws-worst")
    answer = links.kms(US).replicate_key(KeyId=key, ReplicaRegion=EU)
    assert answer["ReplicaKeyMetadata"]["KeyState"] == "Creating"
    links.heal()
    # The first message may be on its way for minutes. This change sends another one.
    links.kms(US).enable_key_rotation(KeyId=key)
    eventually(lambda: key_state(links.kms(EU), key), lambda it: it in ("Creating", "Enabled"))
    links.advance_clock("1d")
    eventually(lambda: key_state(links.kms(EU), key), "Enabled")
