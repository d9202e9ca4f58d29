"""A clean cluster for each test, the application's own clients, and the helpers."""

import json
import os
from datetime import timedelta
from pathlib import Path

import boto3
import pytest

from meridian_kms import Cluster, MeridianError, command
from meridian_kms.environment import only_kms

US, EU = "us-east-1", "eu-west-1"
SEED = Path(__file__).with_name("seed.yaml")


def own_client(meridian, region=US):
    """A client as the application makes it. No call is made unless it points at the cluster."""
    kms = boto3.client("kms", region)
    assert kms.meta.endpoint_url == meridian.endpoint
    return kms


@pytest.mark.parametrize("_", range(4))
def test_each_test_creates_the_same_alias(meridian, _):
    kms = own_client(meridian)
    key = kms.create_key()["KeyMetadata"]["KeyId"]
    kms.create_alias(AliasName="alias/orders", TargetKeyId=key)
    # It must not reach the next test.
    meridian.refuse(US, "AccessDeniedException", operation="CreateKey")


def test_one_process_serves_all_tests_and_is_replaced_if_a_test_stops_it(_meridian_pool):
    with _meridian_pool.for_test(None, None) as first:
        first.client().create_key()
    with _meridian_pool.for_test(None, None) as second:
        assert second.endpoint == first.endpoint
        assert second.client().list_keys()["Keys"] == []
        second.stop()
    with _meridian_pool.for_test(None, None) as third:
        assert third.client().list_keys()["Keys"] == []


@pytest.mark.parametrize("is_administrator", [True, False])
def test_an_enforced_seed_is_reset_with_the_users_credentials_or_restarted(
    _meridian_pool, monkeypatch, tmp_path, is_administrator
):
    root = {"access_keys": [{"id": "AKIAROOT", "secret": "root-secret"}]}
    accounts = [{"id": "111122223333", "root": root}]
    seed = tmp_path / "seed.json"
    seed.write_text(json.dumps({"version": 1, "authorization": "enforced", "accounts": accounts}))
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "AKIAROOT")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "root-secret" if is_administrator else "wrong")
    credentials = {"aws_access_key_id": "AKIAROOT", "aws_secret_access_key": "root-secret"}
    with _meridian_pool.for_test([US], seed) as first, first.environment():
        first.client(**credentials).create_key()
        if is_administrator:
            first.heal()
    with _meridian_pool.for_test([US], seed) as second:
        assert (second is first) == is_administrator
        assert second.client(**credentials).list_keys()["Keys"] == []


def test_the_session_has_another_cluster(meridian, meridian_session):
    assert meridian.endpoint != meridian_session.endpoint
    own_client(meridian)


@pytest.mark.meridian(seed_file=SEED, regions=[EU, US])
def test_a_marker_names_the_seed_to_which_a_reset_returns(meridian):
    assert meridian.regions[:2] == (EU, US)
    kms = own_client(meridian)
    ciphertext = kms.encrypt(KeyId="alias/seeded", Plaintext=b"hello")["CiphertextBlob"]
    kms.create_key()
    meridian.reset()
    assert len(kms.list_keys()["Keys"]) == 1
    assert kms.decrypt(CiphertextBlob=ciphertext)["Plaintext"] == b"hello"


def test_the_clock_moves_in_all_regions_or_in_one(meridian):
    before = meridian.now()
    meridian.advance_clock(timedelta(days=2))
    meridian.advance_clock(86_400, EU)
    assert [(meridian.now(it) - before).days for it in (US, EU)] == [2, 3]
    with pytest.raises(MeridianError, match="whole seconds"):
        meridian.advance_clock(0.5)
    with pytest.raises(MeridianError, match="mars-1"):
        meridian.now("mars-1")


def test_a_key_has_the_given_material_in_its_regions(meridian):
    key = meridian.create_imported_key([EU, US], alias="pay", material=bytes(32))
    eu, us = own_client(meridian, EU), own_client(meridian, US)
    metadata = us.describe_key(KeyId="alias/pay")["KeyMetadata"]
    assert (metadata["KeyId"], metadata["Origin"]) == (key, "EXTERNAL")
    assert metadata["MultiRegionConfiguration"]["PrimaryKey"]["Region"] == EU
    ciphertext = eu.encrypt(KeyId=key, Plaintext=b"hello")["CiphertextBlob"]
    assert us.decrypt(CiphertextBlob=ciphertext)["Plaintext"] == b"hello"
    with pytest.raises(MeridianError, match="holds 5 bytes"):
        meridian.create_imported_key(material=b"short")


def test_the_grpc_target_is_a_host_and_a_port(meridian):
    assert f"http://{meridian.grpc_target}" == meridian.endpoint
    assert os.environ["MERIDIAN_GRPC_TARGET"] == meridian.grpc_target
    for url, target in ("https://localhost/", "localhost:443"), ("http://[::1]", "[::1]:80"):
        assert Cluster(endpoint=url).grpc_target == target


def test_without_the_program_a_running_cluster_is_used_with_a_warning(monkeypatch, meridian):
    def program():
        raise command.ProgramNotFound("no program")

    monkeypatch.setattr(command, "program", program)
    with (
        pytest.warns(UserWarning, match="real AWS credentials.*no program"),
        Cluster(endpoint=meridian.endpoint).environment() as variables,
    ):
        own_client(meridian)
        assert variables["MERIDIAN_GRPC_TARGET"] == meridian.grpc_target


def test_only_kms_takes_any_mapping():
    kept = {"AWS_ENDPOINT_URL_KMS": "a", "MERIDIAN_KEY_ORDERS": "b"}
    assert only_kms(kept | {"AWS_ACCESS_KEY_ID": "test", "AWS_PROFILE": None}) == kept


def test_environments_may_end_in_any_order(meridian):
    before, session = dict(os.environ), boto3.DEFAULT_SESSION
    first, second = (Cluster(endpoint=f"http://127.0.0.1:{port}") for port in (1, 2))
    with first, second:
        outer, inner = first.environment(), second.environment()
        outer.__enter__()
        with inner:
            outer.__exit__(None, None, None)
            assert os.environ["AWS_ENDPOINT_URL"] == second.endpoint
            own_client(second)
    assert dict(os.environ) == before
    assert boto3.DEFAULT_SESSION is session
