"""The clients of both regions, and the helpers for failover and waiting."""

import time

import boto3
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from vault import REPAIRED

PRIMARY, SECONDARY = "us-east-1", "eu-west-1"
UNAVAILABLE = ("ServiceUnavailable", "ThrottlingException", "KMSInternalException")
NOT_YET = ("NotFoundException", "KMSInvalidStateException")
TIMEOUT_S = 60


def code(error):
    return error.response["Error"]["Code"]


def eventually(call):
    """Repeats a call until it sees an earlier write."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        try:
            if result := call():
                return result
        except ClientError as error:
            if code(error) not in NOT_YET:
                raise
        if time.monotonic() > deadline:
            raise TimeoutError("a write did not become visible")
        time.sleep(0.02)


class Regions:
    def __init__(self):
        self.primary = boto3.client("kms", region_name=PRIMARY)
        self.secondary = boto3.client("kms", region_name=SECONDARY)
        # Only a second fault shows that the failover does not retry.
        no_retries = Config(retries={"total_max_attempts": 1})
        config = no_retries if not REPAIRED else None
        self.standby = boto3.client("kms", region_name=SECONDARY, config=config)

    def with_failover(self, call):
        try:
            return call(self.primary)
        except ClientError as error:
            if code(error) not in UNAVAILABLE:
                raise
        except BotoCoreError:
            pass
        return call(self.standby)

    def check_health(self):
        self.secondary.list_keys(Limit=1)
