"""Ansible's module for keys, unmodified: keys.yaml changes only what is not yet as it says."""

import json
from functools import partial
from pathlib import Path

import pytest

from cluster import ACCOUNT, EU, US, Cluster
from key_set import KeySet
from programs import environment, output

pytestmark = pytest.mark.slow


def play(cluster: Cluster, home: Path, playbook: str, **variables: str) -> bool:
    """Whether it changes anything."""
    file = str(Path(__file__).with_name(playbook))
    command = ["ansible-playbook", "-e", json.dumps(variables), file]
    return "changed=1" in output(command, env=environment(cluster, ANSIBLE_HOME=str(home)))


def test_a_playbook_that_is_played_again_changes_nothing(cluster, tmp_path):
    changes = partial(play, cluster, tmp_path, "keys.yaml", account=ACCOUNT)
    assert changes(team="shop")
    assert not changes(team="shop")
    assert changes(team="accounting")

    kms = cluster.kms(US)
    key_id = kms.describe_key(KeyId="alias/ansible-orders")["KeyMetadata"]["KeyId"]
    assert kms.get_key_rotation_status(KeyId=key_id)["KeyRotationEnabled"]
    [tag] = kms.list_resource_tags(KeyId=key_id)["Tags"]
    assert tag == {"TagKey": "team", "TagValue": "accounting"}


def test_a_rotation_of_imported_material_leaves_nothing_to_change(cluster, tmp_path):
    keys = KeySet(cluster, US, EU)
    changes = partial(play, cluster, tmp_path, "replica.yaml", key=keys.key_id, team="shop")
    assert changes()
    keys.rotate_to_new_material()
    assert not changes()
    tags = keys.each(lambda kms: kms.list_resource_tags(KeyId=keys.key_id)["Tags"])
    assert tags == {US: [], EU: [{"TagKey": "team", "TagValue": "shop"}]}
