"""The requests with which Meridian's own commands look for a key are not the application's."""

import json
from urllib.request import urlopen

from calls import error_code
from cluster import CALL_S, EU, US, Cluster, binary, started
from harness import program, result_of


def test_the_log_and_the_console_hide_them(tmp_path):
    def failed(*flags):
        lines = cluster.command("logs", "--failed", "--output", "json", *flags).splitlines()
        return [json.loads(it) for it in lines]

    with started(Cluster(tmp_path, (US, EU), 1)) as cluster:
        cluster.command("key", "create", "--alias", "one", "--replicate-to", EU)
        cluster.command("key", "create", "--alias", "two")
        cluster.command("key", "show", "two")
        assert failed() == []
        assert {(it["client"], it["lookup"]) for it in failed("--all")} == {("cli", True)}

        assert error_code(lambda: cluster.kms(US).decrypt(CiphertextBlob=b"bad"))
        assert [it["operation"] for it in failed()] == ["Decrypt"]
        # Once as a failure, and once in the counts.
        events = b""
        with urlopen(f"{cluster.endpoint}/events", timeout=CALL_S) as stream:
            while events.count(b'"Decrypt"') < 2:
                events += next(stream)
        assert b"NotFoundException" not in events
        assert b"WatchKeySet" not in events
        assert b'outcome="NotFoundException"' in cluster.get("/metrics")[1]


def test_a_test_run_does_not_count_them():
    source = f"""
import subprocess
key_id = kms("CreateKey")["KeyMetadata"]["KeyId"]
subprocess.run([{str(binary())!r}, "key", "show", key_id], check=True)
"""
    run = result_of("--limit", "succeeded 100%", *program(source))
    assert run["application"]["requests"] == 1


def test_a_command_that_only_looks_has_still_called_the_cluster():
    assert result_of("--", binary(), "key", "list")["application"]["requests"] > 0
