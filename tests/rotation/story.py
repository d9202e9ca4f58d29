"""The story: create a key with imported material in three regions, rotate it, and decrypt."""

from contextlib import contextmanager

from botocore.exceptions import ClientError

import calls
from calls import CURRENT, IMPORTED, NON_CURRENT, PENDING_MULTI_REGION
from cluster import AP, EU, US
from drivers import ACCESS_KEY_ID, REGIONS
from observer import Observer
from story_faults import FAULTS, NoFault


class Story:
    def __init__(self, case, cluster, driver, executor):
        self.case = case
        self.kms = {region: cluster.kms(region, ACCESS_KEY_ID) for region in REGIONS}
        self.driver = driver
        self.executor = executor
        self.observer = Observer(cluster)

    def run(self):
        self.observer.http("PUT", f"/chaos/profile/{self.case.profile}")
        key = self.create_everywhere()
        old_data = self.encrypt_everywhere(key, b"old")
        old, new = self.import_new(key)
        self.perform(["rotate"], self.driver.rotate, key, new)

        # Without the profile's stale reads, nothing below needs to wait: the client has.
        self.observer.http("PUT", "/chaos/profile/instant")
        for region in REGIONS:
            self.check_one_key_and_one_rotation(self.kms[region], key, old, new)
        self.check_decrypts_everywhere(old_data, b"old", old)
        self.check_decrypts_everywhere(self.encrypt_everywhere(key, b"new"), b"new", new)

    def create_everywhere(self):
        """Uses the client's single command, unless the fault must start in the middle."""
        driver = self.driver
        if self.case.step not in ("replicate", "import") or not driver.has_single_steps:
            return self.perform(["create", "replicate", "import"], driver.create_everywhere)
        key = self.perform(["create"], driver.create)
        self.perform(["replicate"], driver.replicate, key)
        self.perform(["import"], driver.import_first, key)
        return key

    def import_new(self, key):
        """Holds back the last acknowledgement for a while. Returns both material IDs."""
        hold = {"keys": {"region": AP, "key_id": key}, "hold_material": {}}
        hold_id = self.observer.http("POST", "/chaos/faults", hold)["id"]
        with self.running(["import_new"], self.driver.import_new, key) as client:
            primary = self.observer.wait(
                "the imports", self.primary_after_imports, client, skips_timers=True
            )
            old, new = (it["id"] for it in primary["materials"])
            assert new not in primary["reported"].get(AP, [])
            assert [it["state"] for it in primary["materials"]] == [CURRENT, PENDING_MULTI_REGION]
            kms = self.kms[US]
            listed = self.despite_stale_reads(calls.material_state, kms, key, new)
            assert listed == (PENDING_MULTI_REGION, IMPORTED)
            with calls.refused("KMSInvalidStateException", calls.REPLICAS_LACK_MATERIAL):
                kms.rotate_key_on_demand(KeyId=key)
            self.observer.http("DELETE", f"/chaos/faults/{hold_id}")
        return old, new

    def primary_after_imports(self):
        """The primary key, once all regions have both materials and one replica has said so."""
        keys = self.observer.keys()
        held = [sum(it["held"] for it in key["materials"]) for key in keys.values()]
        return held == [2, 2, 2] and len(keys[US]["reported"].get(EU, [])) == 2 and keys[US]

    @contextmanager
    def running(self, steps, call, *arguments):
        """Runs a call of the driver during the block, with the fault if it strikes at its steps."""
        kind = FAULTS[self.case.fault] if self.case.step in steps else NoFault
        fault = kind(self.observer, self.case.step)
        fault.before()
        client = self.executor.submit(call, *arguments)
        fault.during(client)
        yield client
        self.observer.wait(f"the client to {steps[-1]}", client.done, skips_timers=True)
        client.result()
        fault.after()

    def perform(self, steps, call, *arguments):
        with self.running(steps, call, *arguments) as client:
            pass
        return client.result()

    def despite_stale_reads(self, read, *arguments):
        def attempt():
            try:
                return read(*arguments)
            except ClientError as error:
                stale = ("NotFoundException", "KMSInvalidStateException")
                if self.case.profile == "instant" or error.response["Error"]["Code"] not in stale:
                    raise
                return None

        return self.observer.wait(read.__name__, attempt)

    def encrypt_everywhere(self, key, plaintext):
        clients = self.kms.values()
        return [self.despite_stale_reads(calls.encrypt, kms, key, plaintext) for kms in clients]

    def check_one_key_and_one_rotation(self, kms, key, old, new):
        assert [it["KeyId"] for it in kms.list_keys()["Keys"]] == [key]
        states = {it["KeyMaterialId"]: it["KeyMaterialState"] for it in calls.materials(kms, key)}
        assert states == {old: NON_CURRENT, new: CURRENT}
        rotations = kms.list_key_rotations(KeyId=key)["Rotations"]
        assert [it["KeyMaterialId"] for it in rotations] == [new]
        assert not calls.rotation_runs(kms, key)

    def check_decrypts_everywhere(self, ciphertexts, plaintext, material_id):
        for kms in self.kms.values():
            for ciphertext in ciphertexts:
                decrypted = kms.decrypt(CiphertextBlob=ciphertext)
                assert (decrypted["Plaintext"], decrypted["KeyMaterialId"]) == (
                    plaintext,
                    material_id,
                )
