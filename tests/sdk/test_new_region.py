"""A region of AWS begins when a client calls it."""

import http.client
import json

import boto3
import pytest
from botocore.exceptions import ClientError

from calls import create_key, eventually, key_state
from cluster import ACCOUNT, AP, CALL_S, EU, SA, US, Cluster, started
from wire import authorization


def regions(cluster):
    return {region["region"] for region in json.loads(cluster.get("/regions")[1])}


def test_the_first_call_founds_a_region_and_it_stays(tmp_path):
    """Its first call is answered like any other. So is that which puts a replica into another one.
    All of them are there after the next start."""
    data = tmp_path / "data"
    with started(Cluster(tmp_path, (US,), nodes_per_region=3, data=data)) as cluster:
        key = create_key(cluster.kms(EU), MultiRegion=True)["KeyId"]
        cluster.kms(EU).replicate_key(KeyId=key, ReplicaRegion=SA)
        encrypted = cluster.kms(SA).encrypt(KeyId=key, Plaintext=b"x")["CiphertextBlob"]
        assert cluster.kms(EU).decrypt(CiphertextBlob=encrypted)["Plaintext"] == b"x"
        assert regions(cluster) == {US, EU, SA}
        with pytest.raises(ClientError, match="NotFoundException"):
            cluster.kms(US).replicate_key(KeyId="mrk-" + "0" * 32, ReplicaRegion=AP)
        assert AP not in regions(cluster)
        cluster.kms(US).replicate_key(
            KeyId=create_key(cluster.kms(US), MultiRegion=True)["KeyId"], ReplicaRegion=EU
        )
        assert len(cluster.kms(EU).list_keys()["Keys"]) == 2
    with started(Cluster(tmp_path, (US,), nodes_per_region=3, data=data)) as cluster:
        assert regions(cluster) == {US, EU, SA}
        assert cluster.kms(SA).decrypt(CiphertextBlob=encrypted)["Plaintext"] == b"x"


def test_a_region_is_founded_although_its_first_client_has_gone(tmp_path):
    with started(Cluster(tmp_path, (US,), nodes_per_region=3)) as cluster:
        impatient = http.client.HTTPConnection("127.0.0.1", cluster.port, timeout=CALL_S)
        call = {"Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": "TrentService.ListKeys"}
        impatient.request("POST", "/", "{}", call | {"Authorization": authorization(EU)})
        impatient.close()
        assert cluster.kms(EU).list_keys()["Keys"] == []


def test_a_profile_also_has_faults_for_a_new_region(tmp_path):
    with started(Cluster(tmp_path, (US,), nodes_per_region=1)) as cluster:
        cluster.command("chaos", "profile", "aws-typical")
        key = create_key(cluster.kms(US), MultiRegion=True)["KeyId"]
        cluster.kms(US).replicate_key(KeyId=key, ReplicaRegion=EU)
        eventually(lambda: key_state(cluster.kms(EU), key), "Creating")
        assert f"{US} ↔ {EU}: delay" in cluster.command("chaos", "list", "--verbose")


def test_the_regions_of_a_seed_are_there_from_the_start(tmp_path):
    seed = tmp_path / "seed.yaml"
    key = "1234abcd-12ab-34cd-56ef-1234567890ab"
    seed.write_text(f"version: 1\nkeys:\n  - {{id: {key}, account: '{ACCOUNT}', region: {SA}}}\n")
    with started(Cluster(tmp_path, (US,), nodes_per_region=1, seed=seed)) as cluster:
        assert cluster.kms(SA).describe_key(KeyId=key)["KeyMetadata"]["KeyId"] == key


def test_a_cluster_may_have_only_its_own_regions(tmp_path):
    with started(Cluster(tmp_path, (US,), nodes_per_region=1, flags=("--only",))) as cluster:
        with pytest.raises(ClientError, match="Credential should be scoped to a valid region"):
            cluster.kms(AP).list_keys()
        assert regions(cluster) == {US}


def test_the_regions_of_every_other_partition_start_on_first_use(tmp_path):
    session = boto3.Session()
    with started(Cluster(tmp_path, (US,), nodes_per_region=1)) as cluster:
        for partition in set(session.get_available_partitions()) - {"aws"}:
            for region in session.get_available_regions("kms", partition):
                arn = create_key(cluster.kms(region))["Arn"]
                assert arn.startswith(f"arn:{partition}:kms:{region}:")
        assert "eusc-de-east-1" in regions(cluster)
