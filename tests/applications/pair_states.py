"""Puts a key into each state, and gives answers in a form that is equal for twin keys."""

import base64
import functools
import http.client
import json
import os
import re
import uuid
from dataclasses import dataclass, field

from pair_requests import EU, READS, US, WRITES, Inputs, Request, reads, writes
from wrapping import wrap

IMPORTED = {"Origin": "EXTERNAL"}
IN_STORE = {"Origin": "AWS_CLOUDHSM"}
NEW_MATERIAL = "ImportKeyMaterial of new material"
# These go on after their response, even without lag.
GRADUAL_WRITES = ("RotateKeyOnDemand", "ConnectCustomKeyStore", "DisconnectCustomKeyStore")
GRADUAL_WRITE_MS = 2500
FIXTURE_FILE = "fixture"


@dataclass(frozen=True)
class State:
    # What DescribeKey shows in us-east-1 and eu-west-1. Only these regions get requests.
    key_states: tuple
    # The writes that lead to it, from a usable key in each of `key_regions`.
    steps: tuple = ()
    key_regions: tuple = (US, EU)
    key_parameters: dict = field(default_factory=dict)
    # A fault that keeps the key in a state that would otherwise pass.
    hold: dict | None = None
    # The operation and the member that give `Inputs.output`.
    output: tuple = ("Encrypt", "CiphertextBlob")
    operations: tuple = READS + WRITES

    @property
    def regions(self):
        return (US, EU)[: len(self.key_states)]

    def requests(self, names=None):
        return [Request(it, region) for it in names or self.operations for region in self.regions]


def in_us(*names):
    return tuple(Request(it, US) for it in names)


def in_eu(*names):
    return tuple(Request(it, EU) for it in names)


def in_both(name):
    return in_us(name) + in_eu(name)


def states_of_other_key_types():
    """They get only the operations that a symmetric key refuses."""
    types = {
        ("ECC_NIST_P256", "SIGN_VERIFY", "Signature"): ("Sign", "Verify", "GetPublicKey"),
        ("HMAC_256", "GENERATE_VERIFY_MAC", "Mac"): ("GenerateMac", "VerifyMac"),
        ("ECC_NIST_P256", "KEY_AGREEMENT", "SharedSecret"): ("DeriveSharedSecret",),
        ("ML_KEM_768", "ENCAPSULATE_DECAPSULATE", "SharedSecretCiphertextBlob"): (
            "Encapsulate",
            "Decapsulate",
        ),
    }
    steps = {
        "Enabled": (),
        "Disabled": in_us("DisableKey"),
        "PendingDeletion": in_us("ScheduleKeyDeletion"),
    }
    return {
        f"{key_state}-{usage}": State(
            (key_state,),
            steps[key_state],
            key_regions=(US,),
            key_parameters={"KeySpec": spec, "KeyUsage": usage},
            output=(operations[0], member),
            operations=operations,
        )
        for (spec, usage, member), operations in types.items()
        for key_state in steps
    }


ABSENT = "NotFoundException"
ENABLED = ("Enabled", "Enabled")
CONNECT_STORE = in_us("CreateCustomKeyStore", "ConnectCustomKeyStore")
STATES = {
    "absent": State((ABSENT, ABSENT), key_regions=()),
    "Enabled": State(ENABLED),
    "Enabled-no-replica": State(("Enabled", ABSENT), in_us("EnableKeyRotation"), (US,)),
    "Disabled": State(("Disabled", "Disabled"), in_both("DisableKey")),
    "Disabled-replica": State(
        ("Enabled", "Disabled"), in_us("EnableKeyRotation") + in_eu("DisableKey")
    ),
    "PendingDeletion": State(
        ("PendingReplicaDeletion", "PendingDeletion"), in_both("ScheduleKeyDeletion")
    ),
    "Creating": State(
        ("Enabled", "Creating"),
        in_us("ReplicateKey"),
        key_regions=(US,),
        hold={"region": EU, "slow_replicas": {"by_ms": 3_600_000}},
    ),
    "Updating": State(
        ("Updating", "Enabled"),
        in_us("UpdatePrimaryRegion"),
        hold={"keys": {"region": EU}, "stretch": {"phase": "UPDATING"}},
    ),
    "PendingImport": State(
        ("PendingImport", "PendingImport"),
        in_both("DeleteImportedKeyMaterial"),
        key_parameters=IMPORTED,
    ),
    "imported": State(ENABLED, key_parameters=IMPORTED),
    "imported-no-replica": State(("Enabled",), (), (US,), IMPORTED),
    "new-material-in-primary": State(ENABLED, in_us(NEW_MATERIAL), key_parameters=IMPORTED),
    "new-material-everywhere": State(ENABLED, in_both(NEW_MATERIAL), key_parameters=IMPORTED),
    "empty-store": State((ABSENT,), in_us("CreateCustomKeyStore"), (), IN_STORE),
    "Enabled-in-store": State(("Enabled",), (), (US,), IN_STORE),
    "Unavailable": State(("Unavailable",), in_us("DisconnectCustomKeyStore"), (US,), IN_STORE),
    **states_of_other_key_types(),
}

IDENTIFIER = re.compile(r"[0-9a-f]{64}|mrk-\w{32}|cks-\w{17}|\w{8}(?:-\w{4}){3}-\w{12}")
# Only the presence of these members is compared.
RANDOM_MEMBER = re.compile(
    r".*(Date|ValidTo|Plaintext|CiphertextBlob|Token)|PublicKey|Signature|Mac|SharedSecret"
)


@functools.cache
def connection():
    address = os.environ["MERIDIAN_ENDPOINT"].removeprefix("http://")
    return http.client.HTTPConnection(address, timeout=60)


def exchange(method, path, body, headers):
    text = json.dumps(body, default=lambda it: base64.b64encode(it).decode())
    connection().request(method, path, None if body is None else text.encode(), headers)
    response = connection().getresponse()
    return response.status, json.loads(response.read() or "{}")


def control(method, path, body=None):
    status, response = exchange(method, path, body, {"Content-Type": "application/json"})
    assert status == 200, response
    return response


def report(**event):
    """Does the work of a test runner's plugin, which does not see raw HTTP."""
    if path := os.environ.get("MERIDIAN_TEST_EVENTS"):
        with open(path, "a") as events:
            events.write(json.dumps(event) + "\n")


def send_http(request, members, application_file=None):
    """The response or the error code, at a fraction of boto3's cost.

    Each request has a call path of its own, whose function is its name. Without a file, it counts
    as a fixture's own code, in `FIXTURE_FILE`.
    """
    invocation = str(uuid.uuid4())
    frame = {
        "file": os.path.abspath(application_file or FIXTURE_FILE),
        "line": 1,
        "function": str(request),
        "in_test": application_file is None,
    }
    report(event="call", invocation=invocation, stack=[frame])
    scope = f"test/20260101/{request.region}/kms/aws4_request"
    headers = {
        "X-Amz-Target": f"TrentService.{request.operation}",
        "X-Amz-Date": "20260101T000000Z",
        "Content-Type": "application/x-amz-json-1.1",
        "Authorization": f"AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=host, Signature=0",
        "amz-sdk-invocation-id": invocation,
    }
    status, response = exchange("POST", "/", members, headers)
    return response if status == 200 else response["__type"]


def is_error(answer):
    return isinstance(answer, str)


class Key:
    """A key in one of `STATES`. It resets the cluster, so that lists show no earlier key."""

    def __init__(self, state_name):
        self.state = state = STATES[state_name]
        self.inputs = {it: Inputs(it, state.key_parameters) for it in (US, EU)}
        # The IDs that setup has seen, numbered in that order.
        self.numbers = {}
        control("POST", "/reset")
        if state.key_regions:
            self._create()
        if state.hold:
            control("POST", "/chaos/faults", state.hold)
        for step in state.steps:
            self._set_up(*step)
        described = [self.ask(it) for it in state.requests(["DescribeKey"])]
        shown = tuple(it if is_error(it) else it["KeyMetadata"]["KeyState"] for it in described)
        assert shown == state.key_states, shown

    def members(self, request):
        table = writes if request.name in WRITES else reads
        return table(self.inputs[request.region])[request.name]

    def write(self, request, send=send_http, **overrides):
        """Sends a request that must succeed. Later requests refer to what it has created."""
        response = send(request, self.members(request) | overrides)
        assert not is_error(response), f"{request}: {response}"
        own = self.inputs[request.region]
        if request.name == "CreateGrant":
            own.new_grant, own.new_grant_token = response["GrantId"], response["GrantToken"]
        if request.name == "CreateCustomKeyStore":
            own.store = response["CustomKeyStoreId"]
        for inputs in self.inputs.values():
            if request.name == "CreateKey" and inputs.key == Inputs.key:
                inputs.key = response["KeyMetadata"]["KeyId"]
            if request.name == NEW_MATERIAL:
                inputs.new_material_id = response["KeyMaterialId"]
        return response

    def settle(self, write):
        if write.operation in GRADUAL_WRITES:
            control("POST", "/clock/skip", {"milliseconds": GRADUAL_WRITE_MS})
        if self.state.hold:
            # A held key never converges, but a skip also waits for the messages under way.
            control("POST", "/clock/skip", {"milliseconds": 100})
        else:
            assert control("GET", "/convergence")["converged"]

    def ask(self, request, send=send_http):
        """The error code, or the comparable response. That of a write is empty."""
        response = send(request, self.members(request))
        if is_error(response):
            return response
        if request.name in WRITES:
            return {}
        if request.operation == "Encrypt":
            # Only the ciphertext shows which key material was used.
            ciphertext = base64.b64decode(response["CiphertextBlob"]).hex()
            response["KeyMaterialIds"] = [it for it in self.numbers if it in ciphertext]
        # It follows the earlier reads, and no write.
        response.pop("KeyLastUsage", None)
        return self._comparable(response)

    def _comparable(self, value):
        if isinstance(value, dict):
            return {
                name: "present" if RANDOM_MEMBER.fullmatch(name) else self._comparable(member)
                for name, member in sorted(value.items())
                # gRPC cannot tell an empty list from an absent one.
                if member != []
            }
        if isinstance(value, list):
            return sorted(map(self._comparable, value), key=str)
        if isinstance(value, str):
            return IDENTIFIER.sub(lambda it: f"id-{self.numbers.get(it[0], 'new')}", value)
        return value

    def _set_up(self, name, region, **overrides):
        request = Request(name, region)
        response = self.write(request, **overrides)
        self.settle(request)
        for identifier in IDENTIFIER.findall(json.dumps(response)):
            self.numbers.setdefault(identifier, len(self.numbers))
        return response

    def _create(self):
        if self.state.key_parameters == IN_STORE:
            for step in CONNECT_STORE:
                self._set_up(*step)
        tags = [{"TagKey": "team", "TagValue": "old"}]
        self._set_up("CreateKey", US, Tags=tags)
        for region in self.state.key_regions:
            if region == EU:
                self._set_up("ReplicateKey", US, Tags=tags)
            if self.state.key_parameters == IMPORTED:
                self._import(self.inputs[region])
            self._add_resources(self.inputs[region])
        operation, member = self.state.output
        output = base64.b64decode(self._set_up(operation, US)[member])
        for inputs in self.inputs.values():
            inputs.output = output

    def _import(self, inputs):
        parameters = self._set_up("GetParametersForImport", inputs.region)
        public_key = base64.b64decode(parameters["PublicKey"])
        inputs.import_token = base64.b64decode(parameters["ImportToken"])
        inputs.material = wrap(b"1" * 32, public_key)
        inputs.new_material = wrap(b"2" * 32, public_key)
        self._set_up("ImportKeyMaterial", inputs.region)

    def _add_resources(self, inputs):
        region = inputs.region
        self._set_up("CreateAlias with the old name", region)
        inputs.grant = self._set_up("CreateGrant", region)["GrantId"]
        inputs.new_grant, inputs.new_grant_token = Inputs.new_grant, Inputs.new_grant_token
        inputs.other_key = send_http(Request("CreateKey", region), {})["KeyMetadata"]["KeyId"]
        encrypted = self._set_up("Encrypt", region, KeyId=inputs.other_key)
        inputs.other_ciphertext = base64.b64decode(encrypted["CiphertextBlob"])
