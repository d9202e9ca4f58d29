"""`meridian key` retries a write that has missed an earlier one, and no real error."""

import json

import pytest
from test_cli_key_faults import run_every_command

from calls import encrypting_material
from cluster import EU, US
from key_commands import CREATE_IMPORTED, TIMEOUT_S, KeyCommands


class UnaidedCommands(KeyCommands):
    """Nothing but the commands themselves lets time pass."""

    flags = "--skip-waits"

    def execute(self, line, exit_code=0):
        only_reads = line.split()[2] in ("list", "show")
        with self.start(line if only_reads else f"{line} {self.flags}") as process:
            try:
                output, errors = process.communicate(timeout=TIMEOUT_S)
            finally:
                process.kill()
        assert process.returncode == exit_code, f"{line}\n{output}{errors}"
        return errors if exit_code else output


@pytest.fixture
def keys(links, tmp_path):
    links.command("chaos", "profile", "always-stale")
    return UnaidedCommands(links, tmp_path)


@pytest.mark.parametrize(
    "flags", ["--skip-waits", pytest.param("", marks=pytest.mark.slow, id="real-time")]
)
def test_every_command_works_right_after_the_one_before(keys, flags):
    keys.flags = flags
    run_every_command(keys)


def test_requests_see_what_create_rotate_and_wait_have_waited_for(keys):
    key = keys.run(CREATE_IMPORTED.replace(" --alias pay", ""))["key_id"]
    keys.assert_decrypts(keys.encrypt(EU, key))
    old = encrypting_material(keys.kms(EU), key)
    keys.run(f"rotate {key} --material random")
    assert old not in [encrypting_material(keys.kms(it), key) for it in (US, EU)]
    keys.run(f"disable {key} --region {US}")
    keys.run(f"wait {key} --state Disabled --region {US}")
    assert not keys.kms(US).describe_key(KeyId=key)["KeyMetadata"]["Enabled"]


@pytest.mark.parametrize("profile", ["instant", "always-stale"])
def test_a_real_error_is_not_retried(keys, profile):
    keys.cluster.command("chaos", "profile", profile)
    keys.run(f"create --region {US} --alias pay")
    assert keys.error("cancel-deletion pay --all-regions")["code"] == "KMSInvalidStateException"
    assert len(keys.failed_requests("CancelKeyDeletion")) == 1


def test_a_command_that_gives_up_names_the_lag_and_can_be_resumed(keys):
    keys.cluster.command("chaos", "stale", US, "1h", "--writes")
    error = keys.error(f"create --region {US} --alias pay")
    assert "stale data" in error["hint"]
    keys.cluster.heal()
    keys.flags = ""
    created = json.loads(keys.execute(error["resume_command"]))
    assert keys.key_ids() == [created["key_id"]]
