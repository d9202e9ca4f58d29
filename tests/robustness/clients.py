"""Clients that work while things break, and keep a journal of all that was answered."""

from __future__ import annotations

import base64
import http.client
import json
import os
import random
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import TypeVar

from calls import CURRENT, EXISTING, IMPORTED, NEW, NON_CURRENT, wrap
from machines import DOOR, REGIONS, Machine, wait
from wire import CONTENT_TYPE, authorization

T = TypeVar("T")

CALL_S = 20.0
# However much breaks, a call succeeds within this time.
SUCCEEDS_S = 120.0
SETTLES_S = 60.0
RETRY_S = 0.05
WORKERS = 4
EXISTS = "AlreadyExistsException"
WRAPPING = {"WrappingAlgorithm": "RSAES_OAEP_SHA_256", "WrappingKeySpec": "RSA_2048"}


class Failed(Exception):
    """A call without a good answer: AWS's name of the error, or that nobody answered."""

    def __init__(self, code: str, text: str) -> None:
        super().__init__(f"{code}: {text}")
        self.code = code


class Client:
    """Calls any region through the front doors of some machines; each thread has its own."""

    def __init__(self, machines: list[Machine], timeout_s: float = CALL_S) -> None:
        self._doors = [f"{it.address}:{DOOR}" for it in machines]
        self._timeout_s = timeout_s
        self._connections: dict[str, http.client.HTTPConnection] = {}

    def door(self, region: str) -> str:
        """Where it tries to reach a region: host and port."""
        return random.choice(self._doors)

    def call(self, region: str, operation: str, **body: object) -> dict:
        """Tries once."""
        door = self.door(region)
        connection = self._connections.pop(door, None)
        if connection is None:
            connection = http.client.HTTPConnection(door, timeout=self._timeout_s)
        headers = {
            "Content-Type": CONTENT_TYPE,
            "X-Amz-Target": f"TrentService.{operation}",
            "Authorization": authorization(region),
        }
        try:
            connection.request("POST", "/", json.dumps(body), headers)
            response = connection.getresponse()
            answer = json.loads(response.read() or "{}")
        except (OSError, http.client.HTTPException, ValueError) as error:
            connection.close()
            raise Failed("no answer", f"{door}: {error!r}") from error
        self._connections[door] = connection
        if response.status != 200:
            raise Failed(answer.get("__type", str(response.status)), answer.get("message", ""))
        return answer

    def answers(self, region: str, operation: str, **body: object) -> bool:
        """Tries once; whether it succeeds."""
        try:
            self.call(region, operation, **body)
        except Failed:
            return False
        return True

    def insist(self, region: str, operation: str, done: str = "", **body: object) -> dict:
        """Calls until it succeeds, or is refused with the error `done`: then an attempt that was
        not answered has done it."""

        def attempt() -> dict:
            try:
                return self.call(region, operation, **body)
            except Failed as failed:
                if failed.code == done:
                    return {}
                raise

        return insist(f"{operation} in {region}", attempt)


def insist(what: str, attempt: Callable[[], T]) -> T:
    """Tries until it does not fail."""
    deadline = time.monotonic() + SUCCEEDS_S
    while True:
        try:
            return attempt()
        except Failed as failed:
            assert time.monotonic() < deadline, f"{what}: still {failed}"
            time.sleep(RETRY_S)


@dataclass
class KeySet:
    """A multi-Region key, with what was answered about it."""

    key_id: str
    # The primary's first.
    regions: list[str]
    # Region and material of each import.
    imports: list[tuple[str, str]] = field(default_factory=list)
    # Materials that all regions have shown as current.
    rotations: list[str] = field(default_factory=list)
    alias: str = ""
    # With their plaintexts.
    ciphertexts: dict[str, str] = field(default_factory=dict, repr=False)


class Journal(list[KeySet]):
    """What was answered, to all clients."""

    def check(self, client: Client) -> None:
        """Everything answered is there, in every region."""
        for key in self:
            wait(f"its regions agree on {key}", lambda: agree(client, key), SETTLES_S)
            for region in key.regions:
                asked = {"KeyId": key.key_id, "IncludeKeyMaterial": "ALL_KEY_MATERIAL"}
                listed = client.call(region, "ListKeyRotations", **asked)["Rotations"]
                known = {it["KeyMaterialId"]: it for it in listed}
                for material in key.rotations:
                    state = known[material]["KeyMaterialState"]
                    assert state in (CURRENT, NON_CURRENT), (region, key)
                for material in (it for at, it in key.imports if at == region):
                    assert known[material]["ImportState"] == IMPORTED, (region, key)
                for ciphertext, plaintext in key.ciphertexts.items():
                    opened = client.call(region, "Decrypt", CiphertextBlob=ciphertext)
                    assert opened["Plaintext"] == plaintext, (region, key)
            if key.alias:
                named = client.call(key.regions[0], "DescribeKey", KeyId=key.alias)
                assert named["KeyMetadata"]["KeyId"] == key.key_id, key


def agree(client: Client, key: KeySet) -> bool:
    """Whether all regions of a key encrypt under the same material, and no rotation runs."""
    running = "OnDemandRotationStartDate"
    try:
        rotations = [
            client.call(it, "GetKeyRotationStatus", KeyId=key.key_id) for it in key.regions
        ]
        materials = {current(client, it, key) for it in key.regions}
    except Failed:
        return False
    return len(materials) == 1 and not any(running in it for it in rotations)


def current(client: Client, region: str, key: KeySet) -> str:
    """The material under which a region encrypts."""
    metadata = client.call(region, "DescribeKey", KeyId=key.key_id)["KeyMetadata"]
    if metadata["KeyState"] != "Enabled":
        raise Failed(metadata["KeyState"], f"{key.key_id} in {region}")
    return metadata["CurrentKeyMaterialId"]


class Worker:
    """A client that leads keys through their lives, and does not give up."""

    def __init__(self, client: Client, journal: Journal) -> None:
        self.client = client
        self.journal = journal

    def live(self) -> None:
        """One key's life."""
        regions = random.sample(REGIONS, random.randint(1, len(REGIONS)))
        key = self.create(*regions, imported=random.random() < 0.3)
        self.encrypt(key)
        for _ in range(random.randint(0, 2)):
            self.rotate(key)
            self.encrypt(key)

    def create(self, *regions: str, imported: bool = False) -> KeySet:
        """A new key in these regions, the primary's first, with a name."""
        origin = "EXTERNAL" if imported else "AWS_KMS"
        primary, *replicas = regions
        made = self.client.insist(primary, "CreateKey", MultiRegion=True, Origin=origin)
        key = KeySet(made["KeyMetadata"]["KeyId"], [primary])
        self.journal.append(key)
        named = {"KeyId": key.key_id}
        material = os.urandom(32)
        if imported:
            self.bring(key, primary, material, NEW)
        for region in replicas:
            self.client.insist(primary, "ReplicateKey", EXISTS, ReplicaRegion=region, **named)
            key.regions.append(region)
            if imported:
                self.bring(key, region, material, EXISTING)
        alias = f"alias/robust-{os.urandom(8).hex()}"
        named = {"TargetKeyId": key.key_id}
        self.client.insist(primary, "CreateAlias", EXISTS, AliasName=alias, **named)
        key.alias = alias
        return key

    def bring(self, key: KeySet, region: str, material: bytes, kind: dict) -> None:
        """Imports material into one region."""

        def attempt() -> str:
            named = {"KeyId": key.key_id}
            given = self.client.call(region, "GetParametersForImport", **named, **WRAPPING)
            public_key = base64.b64decode(given["PublicKey"])
            wrapped = wrap(public_key, WRAPPING["WrappingAlgorithm"], material)
            brought = named | {
                "ImportToken": given["ImportToken"],
                "EncryptedKeyMaterial": base64.b64encode(wrapped).decode(),
                "ExpirationModel": "KEY_MATERIAL_DOES_NOT_EXPIRE",
            }
            try:
                answer = self.client.call(region, "ImportKeyMaterial", **brought, **kind)
            except Failed as failed:
                if failed.code != "IncorrectKeyMaterialException":
                    raise
                # An attempt that was not answered has brought it in.
                answer = self.client.call(region, "ImportKeyMaterial", **brought, **EXISTING)
            return answer["KeyMaterialId"]

        key.imports.append((region, insist(f"an import in {region}", attempt)))

    def rotate(self, key: KeySet) -> None:
        """New material for all regions."""
        primary, *replicas = key.regions
        before = insist("a key to rotate", lambda: current(self.client, primary, key))
        if key.imports:
            material = os.urandom(32)
            self.bring(key, primary, material, NEW)
            for region in replicas:
                self.bring(key, region, material, EXISTING)

        def begin() -> None:
            # An attempt that was not answered may have done it all.
            if current(self.client, primary, key) == before:
                self.client.call(primary, "RotateKeyOnDemand", KeyId=key.key_id)

        def end() -> str:
            materials = {current(self.client, it, key) for it in key.regions}
            if len(materials) > 1 or before in materials:
                raise Failed("rotating", f"{key.key_id}: {materials}")
            return materials.pop()

        insist("the beginning of a rotation", begin)
        key.rotations.append(insist("a rotation", end))

    def encrypt(self, key: KeySet) -> None:
        for region in key.regions:
            plaintext = base64.b64encode(os.urandom(16)).decode()
            made = self.client.insist(region, "Encrypt", KeyId=key.key_id, Plaintext=plaintext)
            key.ciphertexts[made["CiphertextBlob"]] = plaintext


@contextmanager
def at_work(new_client: Callable[[], Client]) -> Iterator[None]:
    """Clients work during the block. Afterwards they bring to an end what they have begun, and
    everything that they were answered is there."""
    journal = Journal()
    enough = threading.Event()

    def work() -> None:
        worker = Worker(new_client(), journal)
        # The judge has to see a rotation, however short the tests are.
        while not enough.is_set() or not any(key.rotations for key in journal):
            worker.live()

    with ThreadPoolExecutor(WORKERS) as pool:
        workers = [pool.submit(work) for _ in range(WORKERS)]
        try:
            yield
        finally:
            enough.set()
    for worker in workers:
        worker.result()
    assert any(key.ciphertexts for key in journal), "there was no load"
    print(f"\nchecking all that was answered about {len(journal)} keys")
    journal.check(new_client())
