"""After Ctrl-C or a timeout, the command that `meridian key` prints finishes the job."""

import json

import pytest

from calls import eventually
from cluster import AP, EU, US
from key_commands import CREATE, CREATE_IMPORTED, KeyCommands

ROTATE = "rotate pay --new-material random"
IMPORT = "ImportKeyMaterial"

slow = pytest.mark.slow


@pytest.fixture
def keys(links, tmp_path):
    return KeyCommands(links, tmp_path)


def interrupt_at(keys, command, region, operation):
    calls = {"region": region, "operation": operation}
    with keys.cluster.fault(calls=calls, refuse={"code": "ThrottlingException"}):
        return keys.interrupt(command, lambda: keys.failed_requests(operation))


def steps(*others):
    """The quick suite has the step at which only some regions have the key material."""
    cases = [(EU, IMPORT), *(pytest.param(*it, marks=slow) for it in [(US, IMPORT), *others])]
    return pytest.mark.parametrize(("region", "operation"), cases)


saving = pytest.mark.parametrize("save", ["", pytest.param("--save 'my file'", marks=slow)])


def assert_files(keys, save):
    assert [it.name for it in keys.directory.iterdir()] == (["my file"] if save else [])


@saving
@steps((US, "CreateKey"), (US, "ReplicateKey"), (US, "CreateAlias"), (EU, "CreateAlias"))
def test_create(keys, save, region, operation):
    resume = interrupt_at(keys, f"{CREATE_IMPORTED} {save}", region, operation)
    if not save and (region, operation) in [(US, "ReplicateKey"), (EU, IMPORT)]:
        [abandoned] = keys.key_ids()
        ciphertext = keys.encrypt(key=abandoned)
        assert f"meridian key delete {abandoned}" in keys.execute(resume)
        keys.assert_decrypts(ciphertext, (US,))
        assert len(keys.key_ids()) == 2
    else:
        keys.execute(resume)
        keys.execute(resume)
        assert len(keys.key_ids()) == 1
    keys.assert_decrypts(keys.encrypt(EU))
    assert keys.material_states() == ["CURRENT"]
    assert_files(keys, save)


@saving
@steps((US, "RotateKeyOnDemand"))
def test_rotate(keys, save, region, operation):
    keys.run(CREATE_IMPORTED)
    resume = interrupt_at(keys, f"{ROTATE} {save}", region, operation)
    old = keys.encrypt()
    assert ("discarded" in keys.execute(resume)) == (region == EU and not save)
    new = keys.encrypt()
    keys.execute(resume)
    assert keys.material_states(EU) == ["CURRENT", "NON_CURRENT"]
    keys.assert_decrypts(old)
    keys.assert_decrypts(new)
    assert_files(keys, save)


@slow
@saving
@steps()
def test_import(keys, save, region, operation):
    keys.run(CREATE_IMPORTED)
    resume = interrupt_at(keys, f"import pay --random --all-regions {save}", region, operation)
    keys.execute(resume)
    materials = keys.materials()
    keys.execute(resume)
    assert keys.materials() == materials
    assert keys.material_states() == ["CURRENT", "PENDING_ROTATION"]
    assert_files(keys, save)


@slow
def test_replicate(keys):
    keys.run(f"create --region {US} --multi-region --alias pay")
    calls = {"region": US, "operation": "ReplicateKey"}
    with keys.cluster.fault(calls=calls, refuse={"code": "ThrottlingException"}):
        error = keys.error(f"replicate pay --to {EU},{AP} --timeout 3s")
    assert "ThrottlingException" in error["text"]
    keys.kms(US).replicate_key(KeyId=keys.key_ids()[0], ReplicaRegion=EU)
    assert len(json.loads(keys.execute(error["resume_command"]))["regions"]) == 3
    keys.assert_decrypts(keys.encrypt(), (EU, AP))


def test_an_accepted_rotation_is_not_repeated(keys):
    key = keys.run(CREATE)["key_id"]
    keys.cluster.cut_off(EU)
    resume = keys.interrupt(
        "rotate pay",
        lambda: "OnDemandRotationStartDate" in keys.kms(US).get_key_rotation_status(KeyId=key),
    )
    keys.cluster.heal()
    keys.execute(resume)
    keys.execute(resume)
    assert keys.material_states(EU) == ["CURRENT", "NON_CURRENT"]


@slow
def test_material_that_every_region_has_is_kept_without_its_acknowledgement(keys):
    keys.run(CREATE_IMPORTED)

    def is_imported():
        return [it["ImportState"] for it in keys.materials(EU)] == ["IMPORTED"] * 2

    with keys.cluster.fault(keys={"region": EU}, hold_material={}):
        resume = keys.interrupt(ROTATE, is_imported)
        materials = keys.materials()
        assert "to acknowledge the import" in keys.execute(f"{resume} --timeout 2s", 1)
        assert keys.materials() == materials
    assert "rotated:" in keys.execute(resume)


@pytest.mark.parametrize(
    "command", [pytest.param(ROTATE, marks=slow), "import pay --random --all-regions"]
)
def test_material_that_becomes_current_while_its_deletion_is_retried_is_kept(keys, command):
    old = keys.run(CREATE_IMPORTED)["regions"][0]["current_key_material_id"]
    keys.run(f"import pay --random --save new --region {US}")
    calls = {"region": US, "operation": "DeleteImportedKeyMaterial"}
    with keys.cluster.fault(calls=calls, refuse={"code": "ThrottlingException"}):
        resumed = keys.start(keys.line(f"{command} --resume-after {old} --timeout 60s"))
        eventually(lambda: keys.failed_requests(calls["operation"]), bool)
        keys.run("rotate pay --new-material new")
        ciphertext = keys.encrypt()
    errors = resumed.communicate()[1]
    assert resumed.returncode == 0, errors
    keys.assert_decrypts(ciphertext)

    # Nor is it deleted when a replica has lost it.
    keys.kms(EU).delete_imported_key_material(KeyId=keys.key_ids()[0])
    keys.run(f"{command} --resume-after {old} --timeout 20s")
    keys.assert_decrypts(ciphertext, (US,))
    assert keys.material_states() == ["CURRENT", "NON_CURRENT"]


@slow
def test_pending_material_from_before_the_command_is_not_discarded(keys):
    keys.run(CREATE_IMPORTED)
    keys.run(f"import pay --random --region {US}")
    materials = keys.materials()
    keys.execute(interrupt_at(keys, ROTATE, US, IMPORT), 1)
    assert keys.materials() == materials


def test_a_rotation_that_lost_material_blocks_says_how_to_start_again(keys):
    keys.run(CREATE_IMPORTED)
    keys.run(f"import pay --random --region {US}")
    [command] = {keys.error(it)["hint"].split("`")[-2] for it in ("rotate pay", ROTATE)}
    keys.run(command.removeprefix("meridian key "))
    assert keys.material_states(EU) == ["CURRENT", "NON_CURRENT"]
