"""Shared by the programs. Under aws-typical, a rotation takes 20 to 60 s."""

import time

import botocore.session
from botocore.config import Config
from botocore.exceptions import ClientError

config = Config(retries={"total_max_attempts": 1})
kms = botocore.session.get_session().create_client("kms", "us-east-1", config=config)


def call(operation, **request):
    while True:
        try:
            return getattr(kms, operation)(**request)
        except ClientError as error:
            if error.response["Error"]["Code"] not in ("NotFoundException", "ThrottlingException"):
                raise
            time.sleep(0.5)


def start_rotation():
    """Returns a new key, and the material that is being replaced."""
    key = call("create_key")["KeyMetadata"]["KeyId"]
    # After this no view is stale, so the errors of a run do not depend on its timing.
    time.sleep(6)
    old = material(key)
    call("rotate_key_on_demand", KeyId=key)
    return key, old


def material(key):
    return call("generate_data_key", KeyId=key, NumberOfBytes=16)["KeyMaterialId"]


def rotate():
    key, old = start_rotation()
    while material(key) == old:
        time.sleep(1)
