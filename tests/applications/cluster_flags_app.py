"""An application that fails unless its clusters have the flags of test_cluster_flags.py."""

import os
import sys
from pathlib import Path

from botocore.config import Config
from botocore.exceptions import ClientError

from meridian_kms import Cluster
from xks_proxy import ACCESS_KEY_ID, HOST, PATH, SECRET


def check(meridian):
    [region] = (it for it in meridian.request("GET", "/regions") if it["region"] == "us-west-2")
    assert len(region["nodes"]) == 1
    assert meridian.request("GET", "/chaos/faults")["faults"], "no profile"
    meridian.set_profile("instant")
    kms = meridian.client("kms", "us-west-2", config=Config(retries={"total_max_attempts": 1}))
    kms.generate_random(
        NumberOfBytes=1,
        Recipient={
            "KeyEncryptionAlgorithm": "RSAES_OAEP_SHA_256",
            "AttestationDocument": Path("document").read_bytes(),
        },
    )
    kms.create_custom_key_store(
        CustomKeyStoreName="external",
        CustomKeyStoreType="EXTERNAL_KEY_STORE",
        XksProxyConnectivity="PUBLIC_ENDPOINT",
        XksProxyUriEndpoint=f"https://{HOST}",
        XksProxyUriPath=PATH,
        XksProxyAuthenticationCredential={
            "AccessKeyId": ACCESS_KEY_ID,
            "RawSecretAccessKey": SECRET,
        },
    )
    key = kms.create_key()["KeyMetadata"]
    assert key["AWSAccountId"] == "123456789012"
    kms.schedule_key_deletion(KeyId=key["KeyId"])
    meridian.advance_clock(40 * 86_400)
    for _ in range(20):
        try:
            kms.create_key()
        except ClientError as error:
            assert error.response["Error"]["Code"] == "ThrottlingException"
            return
    sys.exit("no request was throttled")


check(Cluster(endpoint=os.environ["MERIDIAN_ENDPOINT"]))
if "MERIDIAN_HARNESS" in os.environ:
    with Cluster.start() as leased:
        check(leased)
