"""Runs `meridian test` on small programs."""

import json
import os
import subprocess
import sys

from cluster import binary

# A KMS client that starts in a tenth of boto3's time. A failed call returns its error code.
CLIENT = """
import json, os, urllib.error, urllib.request

def kms(operation, region="us-east-1", endpoint=None, **request):
    scope = f"test/20260101/{region}/kms/aws4_request"
    headers = {
        "X-Amz-Target": f"TrentService.{operation}",
        "X-Amz-Date": "20260101T000000Z",
        "Content-Type": "application/x-amz-json-1.1",
        "Authorization": f"AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=host, Signature=0",
    }
    url = endpoint or os.environ["AWS_ENDPOINT_URL_KMS"]
    try:
        sent = urllib.request.Request(url, json.dumps(request).encode(), headers)
        with urllib.request.urlopen(sent, timeout=30) as response:
            return json.loads(response.read() or "{}")
    except urllib.error.HTTPError as error:
        return json.load(error)["__type"]
"""


def program(source):
    """The command that runs this source, which can call `kms`."""
    return ("--", sys.executable, "-c", CLIENT + source)


def meridian_test(*arguments, variables=None, **options):
    return subprocess.run(
        [binary(), "test", "--profile", "instant", *arguments],
        env=os.environ | (variables or {}),
        capture_output=True,
        text=True,
        timeout=120,
        **options,
    )


def result_of(*arguments, code=0, **options):
    """The JSON result of a single run, which must exit with this code."""
    finished = meridian_test("--output", "json", *arguments, **options)
    assert finished.returncode == code, finished.stderr
    document = json.loads(finished.stdout)
    assert document["exit_code"] == code
    [run] = document["runs"]
    return run
