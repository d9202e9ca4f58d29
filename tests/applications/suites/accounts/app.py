"""Manages the keys of an account. Each `not REPAIRED` is a planted mistake."""

import os
import time

import boto3
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError, ConnectionClosedError
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding

REPAIRED = os.environ.get("REPAIRED") == "1"
US, EU = "us-east-1", "eu-west-1"
GRANTEE = "arn:aws:iam::000000000000:root"
us, eu = boto3.client("kms", US), boto3.client("kms", EU)


def wait_until(condition):
    while not condition():
        time.sleep(0.05)


def listed(kms, operation, member, **request):
    return [it for page in kms.get_paginator(operation).paginate(**request) for it in page[member]]


def alias_names():
    found = listed(us, "list_aliases", "Aliases") if REPAIRED else us.list_aliases()["Aliases"]
    return [it["AliasName"] for it in found]


def key_states():
    states = []
    for it in listed(us, "list_keys", "Keys"):
        try:
            states.append(us.describe_key(KeyId=it["KeyId"])["KeyMetadata"]["KeyState"])
        except ClientError:
            if not REPAIRED:
                break
    return states


def encrypt(key, handled):
    if REPAIRED:
        handled = (ClientError, BotoCoreError)
    try:
        return us.encrypt(KeyId=key, Plaintext=b"1")
    except handled:
        return eu.encrypt(KeyId=key, Plaintext=b"1")


def encrypt_despite_errors(key):
    return encrypt(key, ClientError)


def encrypt_despite_closed_connections(key):
    return encrypt(key, (ClientError, ConnectionClosedError))


def exists(key):
    patient = boto3.client("kms", US, config=Config(retries={"max_attempts": 12}))
    try:
        patient.describe_key(KeyId=key)
    except patient.exceptions.NotFoundException:
        return False
    except Exception:
        if REPAIRED:
            raise
    return True


def token():
    try:
        return us.generate_random(NumberOfBytes=16)["Plaintext"], None
    except (ClientError, BotoCoreError):
        return None, "try later"


def share(key):
    name = {"Name": "share"} if REPAIRED else {}
    us.create_grant(KeyId=key, GranteePrincipal=GRANTEE, Operations=["Decrypt"], **name)


def decrypt(alias, encrypted):
    key = encrypted["KeyId"] if REPAIRED else alias
    return us.decrypt(KeyId=key, CiphertextBlob=encrypted["CiphertextBlob"])["Plaintext"]


def regions_of(key):
    if not REPAIRED:
        return [US, EU]
    it = us.describe_key(KeyId=key)["KeyMetadata"]["MultiRegionConfiguration"]
    return [each["Region"] for each in [it["PrimaryKey"], *it["ReplicaKeys"]]]


def enable_rotation(key):
    boto3.client("kms", regions_of(key)[0]).enable_key_rotation(KeyId=key)


def parameters(kms, key):
    return kms.get_parameters_for_import(
        KeyId=key, WrappingAlgorithm="RSAES_OAEP_SHA_256", WrappingKeySpec="RSA_2048"
    )


def import_into(kms, key, material, given=None, **request):
    given = given or parameters(kms, key)
    oaep = padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), None)
    wrapped = serialization.load_der_public_key(given["PublicKey"]).encrypt(material, oaep)
    if "ValidTo" not in request:
        request["ExpirationModel"] = "KEY_MATERIAL_DOES_NOT_EXPIRE"
    return kms.import_key_material(
        KeyId=key, ImportToken=given["ImportToken"], EncryptedKeyMaterial=wrapped, **request
    )["KeyMaterialId"]


def materials(kms, key):
    request = {"KeyId": key, "IncludeKeyMaterial": "ALL_KEY_MATERIAL"}
    return [it["KeyMaterialId"] for it in listed(kms, "list_key_rotations", "Rotations", **request)]


def import_everywhere(key):
    new = import_into(us, key, bytes(32), ImportType="NEW_KEY_MATERIAL")
    if REPAIRED:
        wait_until(lambda: new in materials(eu, key))
    import_into(eu, key, bytes(32))


def set_expiry(key, material):
    for kms in [us, eu] if REPAIRED else [eu]:
        import_into(kms, key, material, ValidTo=time.time() + 30 * 86_400)


def probe_replica(key):
    eu.encrypt(KeyId=key, Plaintext=b"1")


def is_due(date):
    return REPAIRED and date.timestamp() < time.time() + 60


class Importer:
    def __init__(self, key):
        self.key, self.given = key, parameters(us, key)

    def restore(self, material):
        if is_due(self.given["ParametersValidTo"]):
            self.given = parameters(us, self.key)
        import_into(us, self.key, material, self.given)


class Session:
    def __init__(self):
        self.renew()

    def renew(self):
        self.credentials = boto3.client("sts").get_session_token()["Credentials"]

    def random(self):
        if is_due(self.credentials["Expiration"]):
            self.renew()
        names = ("AccessKeyId", "SecretAccessKey", "SessionToken")
        session = boto3.Session(*(self.credentials[it] for it in names))
        session.client("kms", EU).generate_random(NumberOfBytes=8)


def create_keys(count):
    kms = boto3.client("kms", US, config=Config(retries={"total_max_attempts": 1}))
    for _ in range(count):
        kms.create_key()
        time.sleep(0.21 if REPAIRED else 0)


def once_visible(call):
    while True:
        try:
            return call()
        except us.exceptions.NotFoundException:
            time.sleep(0.05)


def create_rotating_key():
    key = us.create_key()["KeyMetadata"]["KeyId"]
    once_visible(lambda: us.describe_key(KeyId=key))
    send = once_visible if REPAIRED else lambda call: call()
    send(lambda: us.enable_key_rotation(KeyId=key))
    send(lambda: us.get_key_policy(KeyId=key))


def encrypt_anywhere(alias, key):
    errors = []
    for kms in us, eu:
        try:
            return kms.encrypt(KeyId=key if REPAIRED else alias, Plaintext=b"1")
        except (ClientError, BotoCoreError) as error:
            errors.append(error)
    raise errors[0]


def encrypt_patiently(alias, key):
    while True:
        try:
            return encrypt_anywhere(alias, key)
        except (ClientError, BotoCoreError):
            time.sleep(2)


def create_and_rotate():
    key = us.create_key(Origin="EXTERNAL")["KeyMetadata"]["KeyId"]
    import_into(us, key, bytes(32), ValidTo=time.time() + 7 * 86_400)
    request = {"ImportType": "NEW_KEY_MATERIAL", "ValidTo": time.time() + 300 * 86_400}
    import_into(us, key, bytes([2] * 32), **request)
    us.rotate_key_on_demand(KeyId=key)
    if REPAIRED:
        import_into(us, key, bytes(32), ValidTo=request["ValidTo"])


def rotate_and_encrypt(key):
    def material(kms):
        return kms.generate_data_key(KeyId=key, NumberOfBytes=16)["KeyMaterialId"]

    old = material(us)
    us.rotate_key_on_demand(KeyId=key)
    while material(eu if REPAIRED else us) == old:
        time.sleep(5)
    eu.encrypt(KeyId=key, Plaintext=b"1")


def mac(alias):
    return us.generate_mac(KeyId=alias, Message=b"1", MacAlgorithm="HMAC_SHA_256")


def verify(alias, made):
    key = made["KeyId"] if REPAIRED else alias
    us.verify_mac(KeyId=key, Message=b"1", MacAlgorithm="HMAC_SHA_256", Mac=made["Mac"])


def replicate(key):
    us.replicate_key(KeyId=key, ReplicaRegion=EU)


def random_at_any_cost():
    kms = boto3.client("kms", US, config=Config(retries={"total_max_attempts": 1}))
    while True:
        try:
            return kms.generate_random(NumberOfBytes=8)
        except (ClientError, BotoCoreError):
            time.sleep(0.1 if REPAIRED else 0)


def salt():
    try:
        return us.generate_random(NumberOfBytes=8)
    except (ClientError, BotoCoreError) as error:
        cause = error if REPAIRED else None
    raise RuntimeError("no salt") from cause
