import os
import uuid

import pytest
from vault.kms import SECONDARY, Regions
from vault.records import Records, Tokens
from vault.tenants import Tenants


def pytest_generate_tests(metafunc):
    """The suite has ten test functions. TESTS says how many cases they have together."""
    metafunc.parametrize("case", range(int(os.environ.get("TESTS", "120")) // 10))


@pytest.fixture(scope="session")
def regions():
    return Regions()


@pytest.fixture(scope="session")
def records(regions):
    key = regions.primary.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
    regions.primary.replicate_key(KeyId=key, ReplicaRegion=SECONDARY)
    return Records(regions, key)


@pytest.fixture(scope="session")
def tokens(regions):
    return Tokens(regions, regions.primary.create_key()["KeyMetadata"]["KeyId"])


@pytest.fixture
def tenants(regions):
    return Tenants(regions)


@pytest.fixture
def name():
    return f"tenant-{uuid.uuid4().hex}"
