"""Every effect in the schema does over gRPC what it does over HTTP."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass

import boto3
import grpc
import pytest
from botocore import xform_name
from botocore.config import Config
from botocore.exceptions import ClientError, ConnectionClosedError, ReadTimeoutError
from google.protobuf.message_factory import GetMessageClass

from calls import NEW, eventually, import_parameters, new_material, wrap
from cluster import ACCOUNT, CALL_S, EU, US
from grpc_client import GrpcClient, aws_code, two_regions
from key_set import KeySet

HOUR = {"by_ms": 3_600_000}
CALLS, REGION, KEYS = {"calls": {"region": EU}}, {"region": EU}, {"keys": {"region": EU}}
LINK = {"link": {"from": US, "to": EU, "both_directions": True}}
OK, CLOSED, TIMEOUT = "ok", "connection closed", "client timeout"
TRUNCATED = "truncated"
NOT_FOUND, INVALID_STATE = "NotFoundException", "KMSInvalidStateException"
# For requests that a fault keeps from ever getting a response.
SHORT_S = 1


class Http:
    def __init__(self, cluster, timeout):
        config = Config(retries={"total_max_attempts": 1}, read_timeout=timeout)
        session = boto3.Session(ACCOUNT, "secret")
        self.clients = {
            region: session.client("kms", region, endpoint_url=cluster.endpoint, config=config)
            for region in (US, EU)
        }

    def __call__(self, region, operation, **fields):
        try:
            response = getattr(self.clients[region], xform_name(operation))(**fields)
        except ClientError as error:
            return error.response["Error"]["Code"]
        except ConnectionClosedError:
            return CLOSED
        except ReadTimeoutError:
            return TIMEOUT
        return TRUNCATED if response.get("Truncated") else OK


@dataclass
class Grpc:
    cluster: object
    timeout: float

    def __call__(self, region, operation, **fields):
        fields = {xform_name(name): value for name, value in fields.items()}
        without_code = {
            grpc.StatusCode.UNAVAILABLE: CLOSED,
            grpc.StatusCode.DEADLINE_EXCEEDED: TIMEOUT,
        }
        with closing(GrpcClient(self.cluster.address)) as client:
            try:
                response = client.call(region, operation, timeout=self.timeout, **fields)
            except grpc.RpcError as error:
                return aws_code(error) or without_code[error.code()]
        return TRUNCATED if getattr(response, "truncated", False) else OK


# A probe prepares a key, yields it while the fault is injected, and then yields what it has seen.


def encrypt(call, key_id):
    return call(EU, "Encrypt", KeyId=key_id, Plaintext=b"data")


def disable(cluster, call):
    """A write, and whether it took effect."""
    key_id = cluster.kms(EU).create_key()["KeyMetadata"]["KeyId"]
    yield key_id
    yield call(EU, "DisableKey", KeyId=key_id), encrypt(call, key_id)


def write(cluster, call):
    yield None
    yield call(EU, "CreateKey")


def list_keys(cluster, call):
    yield cluster.kms(EU).create_key()["KeyMetadata"]["KeyId"]
    yield call(EU, "ListKeys")


def replicate(cluster, call):
    key_id = cluster.kms(US).create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
    yield key_id
    assert call(US, "ReplicateKey", KeyId=key_id, ReplicaRegion=EU) == OK
    yield lambda: encrypt(call, key_id)


def use_imported(cluster, call):
    key_id = KeySet(cluster, EU).key_id
    yield key_id
    yield lambda: encrypt(call, key_id)


def import_with_old_token(cluster, call):
    key_id = KeySet(cluster, EU).key_id
    given = import_parameters(cluster.kms(EU), key_id)
    yield key_id
    yield call(
        EU,
        "ImportKeyMaterial",
        KeyId=key_id,
        ImportToken=given["ImportToken"],
        EncryptedKeyMaterial=wrap(given["PublicKey"], "RSAES_OAEP_SHA_256", new_material()),
        ExpirationModel="KEY_MATERIAL_DOES_NOT_EXPIRE",
        **NEW,
    )


def rotate_imported(cluster, call):
    keys, material = KeySet(cluster, US, EU), new_material()
    keys.wait_until_known(EU, keys.import_new(material))
    yield keys.key_id
    keys.import_existing(EU, material)
    yield call(US, "RotateKeyOnDemand", KeyId=keys.key_id)


def rotate_twice(cluster, call):
    """The second request succeeds only while the new material is still pending."""
    keys = KeySet(cluster, EU)
    keys.import_new(new_material())
    key_id = keys.key_id
    yield key_id
    assert call(EU, "RotateKeyOnDemand", KeyId=key_id) == OK
    cluster.advance_clock("1m")
    yield call(EU, "RotateKeyOnDemand", KeyId=key_id)


DISABLING = {"calls": {"region": EU, "operation": "DisableKey"}}
DISABLED = "DisabledException"

# The effect, its parameters, its target, the probe, and what both protocols must see.
REQUEST_CASES = [
    ("refuse", {"code": "ThrottlingException"}, DISABLING, disable, ("ThrottlingException", OK)),
    ("refuse", {"code": "SlowDown", "status_code": 503}, DISABLING, disable, ("SlowDown", OK)),
    ("lose", {}, DISABLING, disable, ("DependencyTimeoutException", DISABLED)),
    ("reset", {}, DISABLING, disable, (CLOSED, DISABLED)),
    ("disconnect", {}, DISABLING, disable, (CLOSED, OK)),
    ("short_pages", {}, CALLS, list_keys, TRUNCATED),
]
OTHER_CASES = [
    ("delay", HOUR, CALLS, write, TIMEOUT),
    ("delay_response", HOUR, CALLS, write, TIMEOUT),
    ("hang", {}, CALLS, write, TIMEOUT),
    ("cut", {}, LINK, replicate, NOT_FOUND),
    ("delay", HOUR, LINK, replicate, NOT_FOUND),
    ("lose", {}, LINK, replicate, NOT_FOUND),
    ("repeat", {}, LINK, replicate, OK),
    ("pause", {}, LINK, replicate, NOT_FOUND),
    ("bandwidth", {"bytes_per_s": 1}, LINK, replicate, NOT_FOUND),
    ("crash", {}, REGION, use_imported, "ServiceUnavailable"),
    ("replace", {}, {"node": f"{EU}/leader"}, use_imported, OK),
    ("slow_start", HOUR, REGION, write, OK),
    ("slow_disk", {"by_ms": 5000}, REGION, write, TIMEOUT),
    ("fill_disk", {}, REGION, write, TIMEOUT),
    ("fail_flush", {}, {"node": f"{EU}/3"}, use_imported, OK),
    (
        "skew_clock",
        {"by_ms": 90_000_000},
        REGION,
        import_with_old_token,
        "ExpiredImportTokenException",
    ),
    ("stop_clock", {}, REGION, disable, (OK, DISABLED)),
    ("stale", HOUR, REGION, disable, (OK, OK)),
    ("stretch", {"phase": "CREATING"}, KEYS, replicate, NOT_FOUND),
    ("hold_material", {}, KEYS, rotate_imported, INVALID_STATE),
    ("expire_material", {}, KEYS, use_imported, INVALID_STATE),
    ("expire_tokens", {}, REGION, import_with_old_token, "ExpiredImportTokenException"),
    ("slow_replicas", HOUR, REGION, replicate, INVALID_STATE),
    ("slow_rotations", HOUR, REGION, rotate_twice, OK),
]


def parameters(cases, marks=()):
    return [pytest.param(it, id=f"{it[0]}-{next(iter(it[2]))}", marks=marks) for it in cases]


@pytest.mark.parametrize("kind", ["up", pytest.param("node", marks=pytest.mark.slow)])
@pytest.mark.parametrize(
    "case", parameters(REQUEST_CASES) + parameters(OTHER_CASES, pytest.mark.slow)
)
def test_both_protocols_see_the_same(case, kind, tmp_path):
    effect, settings, target, probe, expected = case
    timeout = SHORT_S if expected == TIMEOUT else CALL_S
    with two_regions(kind, tmp_path) as cluster:
        probes = [probe(cluster, protocol(cluster, timeout)) for protocol in (Http, Grpc)]
        key_ids = [next(it) for it in probes]
        for_keys = [{"keys": {"region": EU, "key_id": it}} for it in key_ids]
        for each in for_keys if target is KEYS else [target]:
            status, body = cluster.http("POST", "/chaos/faults", each | {effect: settings})
            assert status == 200, body
        with ThreadPoolExecutor() as threads:
            seen = list(threads.map(next, probes))
        seen = [eventually(it, expected) if callable(it) else it for it in seen]
        assert seen == [expected, expected]
        cluster.heal()


def test_the_cases_have_every_effect_of_a_live_cluster(cluster):
    with closing(GrpcClient(cluster.address)) as client:
        pool = client.schema.pool
        effects = pool.FindMessageTypeByName("meridian.v1.Fault").oneofs_by_name["effect"].fields
        places = pool.FindExtensionByName("meridian.v1.places")
        decode = GetMessageClass(places.containing_type).FromString
        options = {it.name: decode(it.GetOptions().SerializeToString()) for it in effects}
    live = {name for name, it in options.items() if not it.Extensions[places].simulated}
    # HTTP has no streams, so test_stream_faults.py has these.
    on_streams = {"break_stream", "stall_stream"}
    assert {it[0] for it in REQUEST_CASES + OTHER_CASES} | on_streams == live
