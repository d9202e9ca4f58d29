"""Every step can name a key in every way, and a check reads the key that it names."""

import base64
import json
import re
import shlex

import pytest

from node_processes import meridian

US, EU, AP = "us-east-1", "eu-west-1", "ap-southeast-2"
ID, ACCOUNT = "mrk-" + "1234abcd" * 4, "444455556666"
ARN = f"arn:aws:kms:{US}:{ACCOUNT}"
PAY = {"name": "pay", "region": US, "replicas": [EU], "aliases": ["alias/pay"]}
SEEDED = PAY | {"id": ID, "account": ACCOUNT}
SPELLINGS = ["pay", f"pay@{US}", "alias/pay", ID, f"{ARN}:key/{ID}", f"{ARN}:alias/pay"]
SIMULATE = ("--simulate",)

both = pytest.mark.parametrize("flags", [(), SIMULATE], ids=["live", "simulated"])


def call(name, region=US, expect="ok", **fields):
    return {"region": region, "call": {name: fields}, "expect": expect}


def holds(key, *regions, within="0s", **fields):
    return {"holds": {"key": key, "in": regions, **fields}, "within": within}


def material(byte, **fields):
    return {"bytes": base64.b64encode(bytes([byte]) * 32).decode(), **fields}


@pytest.fixture
def files(tmp_path):
    """Writes a scenario and perhaps a seed file, and returns the arguments for them."""

    def write(timeline, seeded=None, seed_fields=(), **fields):
        scenario, seed = tmp_path / "scenario.json", tmp_path / "seed.json"
        scenario.write_text(json.dumps({"version": 4, "name": "s", "timeline": timeline} | fields))
        seed.write_text(json.dumps({"version": 4, "keys": seeded} | dict(seed_fields)))
        return [scenario, "--seed-file", seed] if seeded else [scenario]

    return write


def run(*arguments):
    finished = meridian("scenario", "run", *arguments, "--output", "json")
    assert finished.stdout, finished.stderr
    result = json.loads(finished.stdout)
    assert finished.returncode == (0 if result["met"] else 1)
    return result


@both
def test_each_spelling_of_a_seeded_key_works_in_each_kind_of_step(files, flags):
    steps = []
    for number, key in enumerate(SPELLINGS):
        refuse = {"calls": {"region": US, "key_id": key}, "refuse": {"code": "ThrottlingException"}}
        steps += [
            call("encrypt", key=key, **{"as": "c"}),
            call("decrypt", ciphertext="c", key=key),
            call("create_alias", key=key, alias=f"alias/more{number}"),
            call("grant", key=key, to="777788889999", **{"as": "g"}),
            call("enable_rotation", key=key),
            call("disable", key=key),
            holds(key, US, key_state="Disabled"),
            call("rotate", key=key, expect={"error": "DisabledException"}),
            call("enable", key=key),
            {"fault": refuse},
            call("describe", key="pay", expect={"error": "ThrottlingException"}),
            {"heal": "all"},
        ]
    steps += [call("rotate", key="alias/pay"), call("schedule", EU, key="alias/pay")]
    pending = {"in": [EU], "key_state": "PendingDeletion"}
    steps += [{"when": {"key": key} | pending, "show": key} for key in SPELLINGS]
    result = run(*files(steps, [SEEDED], time_limit="20s"), *flags)
    assert result["unmet"] == []
    for step in result["steps"][-len(SPELLINGS) :]:
        assert f"{EU}: replica, PendingDeletion" in step["ending"]["shown"]


@both
def test_no_check_passes_without_its_key(files, flags):
    exists = [holds(key, US, absent=True) for key in ["pay", "alias/pay", f"pay@{US}"]]
    unknown = [holds(key, US, absent=True) for key in ["alias/typo", "alias/pay@" + US]]
    cases = [(it, False) for it in exists + unknown] + [
        ({"show": "alias/typo"}, False),
        (holds("pay", AP, absent=True, key_state="Enabled"), False),
        (holds("alias/pay", AP, absent=True), True),
        (holds("alias/pay", key_state="Enabled"), True),
        (holds("new", US, absent=True), True),
        (call("create", key="new", origin="generated"), True),
        (holds("new", US, absent=True), False),
        ({"fault": {"keys": {"region": AP}, "stretch": {"phase": "CREATING"}}}, True),
        (call("replicate", key="new", to=AP), True),
        (holds("new", converged=True), False),
        ({"fault": {"calls": {"region": US, "operation": "CreateKey"}, "lose": {}}}, True),
        (call("create", key="lost", origin="generated", expect="fails"), True),
        (holds("lost", US, absent=True), False),
        ({"heal": "all"}, True),
    ]
    steps, expected = zip(*cases, strict=True)
    result = run(*files(steps, version=1, keys=[PAY | {"origin": "generated"}]), *flags)
    assert tuple(it["met"] for it in result["steps"]) == expected


@both
def test_an_alias_follows_its_target_in_each_region(files, flags):
    keys = [{"name": it, "region": it, "aliases": ["alias/app"]} for it in (US, EU)]
    keys.append({"name": "next", "region": EU, "multi_region": False})
    steps = [
        call("disable", EU, key="alias/app"),
        holds(EU, key_state="Disabled"),
        holds("alias/app", EU, key_state="Disabled"),
        holds("alias/app", US, key_state="Enabled"),
        call("other", EU, operation="UpdateAlias", key="next", input={"AliasName": "alias/app"}),
        holds("alias/app", EU, key_state="Enabled"),
    ]
    assert run(*files(steps, keys), *flags)["unmet"] == []


@both
def test_steps_finish_the_rotation_that_a_seed_file_began(files, flags):
    key = SEEDED | {"origin": "external", "materials": [material(1), material(2, regions=[US])]}
    steps = [
        holds("pay", EU, current_material=1, material=2, imported=False, within="5s"),
        call("import", EU, key="alias/pay", material=2, **{"as": "EXISTING_KEY_MATERIAL"}),
        holds("pay", material=2, material_state="PENDING_ROTATION", within="9s"),
        call("rotate", key=ID),
        holds("pay", current_material=2, converged=True, within="20s"),
        call("encrypt", EU, {"answer": {"material": 2}}, key="alias/pay", **{"as": "c"}),
        call("move", key="pay", to=EU),
    ]
    assert run(*files(steps, [key]), *flags)["unmet"] == []


@both
def test_checks_print_the_actual_values_and_need_no_permission(files, flags, tmp_path):
    steps = [
        {"show": "pay"},
        holds("pay", primary=EU, material=2),
        holds("pay", EU, key_state="Disabled", within="1m"),
        {"when": {"key": "pay", "in": [AP]}, "heal": "all"},
    ]
    arguments = files(steps, [SEEDED], {"authorization": "enforced"}, time_limit="300ms")
    finished = meridian("scenario", "run", *arguments, *flags, "--report", tmp_path / "report")
    actual = f"{EU}: key_state Enabled, primary {US}, no material 2"
    assert f"{US}: primary, Enabled" in finished.stdout
    assert actual in finished.stdout
    assert actual in next((tmp_path / "report").glob("*.xml")).read_text()
    assert f"not finished ({EU}: key_state Enabled)" in finished.stderr
    assert f"never started ({AP}: no key)" in finished.stderr


@both
@pytest.mark.parametrize("place", ["keys", "seeded"])
def test_one_entry_describes_the_same_key_in_both_files(files, flags, place):
    allow = {"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "kms:*", "Resource": "*"}
    deny = allow | {"Effect": "Deny", "Principal": "*", "Action": "kms:DisableKey"}
    grant = {"name": "g", "grantee": "arn:aws:iam::777788889999:root", "operations": ["Encrypt"]}
    key = PAY | {"account": ACCOUNT, "origin": "EXTERNAL", "materials": [7], "grants": [grant]}
    key |= {"tags": {"team": "shop"}, "policy": {"Statement": [allow, deny]}}
    steps = [
        holds(f"{ARN}:alias/pay", US, EU, current_material=7, key_state="Enabled"),
        call("disable", EU, {"error": "AccessDeniedException"}, key="pay"),
        call("encrypt", key=f"pay@{US}", by="777788889999", **{"as": "c"}),
    ]
    assert run(*files(steps, **{place: [key]}), *flags)["unmet"] == []


def test_each_spelling_of_an_origin_works_in_both_files(files):
    states = dict.fromkeys(["AWS_KMS", "aws-kms", "generated"], "Enabled")
    states |= dict.fromkeys(["EXTERNAL", "external"], "PendingImport")
    keys, seeded, steps = [], [], []
    for number, (origin, state) in enumerate(states.items()):
        key_id = f"mrk-{number:032}"
        keys.append({"name": origin, "region": US, "origin": origin})
        seeded.append({"id": key_id, "account": ACCOUNT, "region": US, "origin": origin})
        steps.append(call("create", key=f"new-{origin}", origin=origin))
        steps += [holds(it, key_state=state) for it in (origin, key_id, f"new-{origin}")]
    arguments = files(steps, seeded, {"version": 1}, version=1, keys=keys)
    assert run(*arguments, *SIMULATE)["unmet"] == []


def test_a_name_gives_the_same_id_in_every_release(files):
    steps = [holds("mrk-ba7816bf8f01cfea414140de5dae2223", US)]
    assert run(*files(steps, [{"name": "abc", "region": US}]), *SIMULATE)["unmet"] == []


def test_an_earlier_version_can_still_expect_kms_to_reject_an_alias(files):
    steps = [call("disable", key="alias/pay", expect="fails"), holds("pay", key_state="Enabled")]
    arguments = files(steps, version=1, keys=[PAY | {"origin": "generated"}])
    assert run(*arguments, *SIMULATE)["unmet"] == []


@pytest.mark.parametrize(
    ("fields", "error"),
    [
        ({"version": 3, "keys": [PAY | {"tags": {}}]}, "`tags` needs version 4"),
        ({"version": 1, "keys": [PAY]}, "missing field `origin`"),
        ({"seeded": [SEEDED], "seed_fields": {"version": 1}}, "`name` needs version 4"),
        ({"keys": [SEEDED]}, "move this key to a seed file"),
        ({"keys": [PAY], "seeded": [SEEDED]}, "the seed file also has a key named"),
        ({"seeded": [{"region": US}]}, "a key needs a `name`"),
        ({"seeded": [PAY, SEEDED]}, "duplicate key name"),
        ({"seeded": [SEEDED | {"multi_region": False}]}, "`multi_region` must be true"),
        ({"seeded": [PAY | {"origin": "EXTERNAL", "materials": [1, 1]}]}, "listed twice"),
        ({"seeded": [PAY | {"name": "other"}]}, 'unknown key "pay"'),
    ],
)
def test_a_wrong_key_is_rejected_with_its_cause(files, fields, error):
    finished = meridian("scenario", "check", *files([{"show": "pay"}], **fields))
    assert finished.returncode == 1
    assert error in finished.stdout + finished.stderr


def test_an_application_and_its_scenario_share_the_names_of_a_seed_file(files):
    arguments = files([holds("billing", US)], [SEEDED | {"name": "billing"}])
    command = ["printenv", "MERIDIAN_KEY_BILLING"]
    finished = meridian("test", "--allow-no-calls", "--scenario", *arguments, "--", *command)
    assert finished.returncode == 0, finished.stderr
    assert ID in finished.stdout


def test_many_random_seeds_name_a_run_that_fails_again(files):
    steps = [call("disable", key="pay"), call("enable", key="pay")] * 3
    arguments = [*files(steps, [SEEDED]), *SIMULATE, "--seeds", "20"]
    assert run(*arguments)["passed"] == 20
    arguments += ["--profile", "adversarial", "--random-seed", "100"]
    result = run(*arguments)
    assert 0 < result["passed"] < result["runs"] == 20
    first = result["failures"][0]
    assert first["seed"] in range(100, 120)
    again = re.search("again: `meridian (.*)`", meridian("scenario", "run", *arguments).stderr)
    repeated = run(*shlex.split(again[1])[2:])
    assert {it: repeated[it] for it in first} == first


@pytest.mark.parametrize("flags", [(), ("--listen=0",), ("--simulate", "--trace")])
def test_many_random_seeds_ignore_no_flag(files, flags):
    assert meridian("scenario", "run", *files([{"say": "a"}]), "--seeds=2", *flags).returncode == 2


@both
def test_a_region_that_a_check_names_needs_the_alias_itself(files, flags):
    steps = [
        call("delete_alias", EU, alias="alias/pay"),
        holds("alias/pay", EU, absent=True),
        holds("alias/pay", converged=True, within="10s"),
        holds("alias/pay", EU),
    ]
    result = run(*files(steps, keys=[PAY]), *flags)
    assert [it["met"] for it in result["steps"]] == [True, True, True, False]
    assert result["steps"][-1]["actual"] == {EU: "no such alias"}


@both
def test_an_old_scenario_does_not_see_the_aliases_of_other_accounts(files, flags):
    step = call("describe", key="alias/pay", expect={"error": "NotFoundException"})
    assert run(*files([step], [SEEDED], version=1), *flags)["met"]


@both
def test_a_fault_on_an_alias_takes_the_key_of_its_region_and_the_default_account(files, flags):
    keys = [{"name": it, "region": it, "aliases": ["alias/x"]} for it in (US, EU)]
    steps = [
        {"fault": f"refuse {US} ThrottlingException --key alias/x --account 000000000000"},
        call("describe", key="alias/x", expect={"error": "ThrottlingException"}),
        {"heal": "all"},
    ]
    assert run(*files(steps, keys=keys), *flags)["met"]


@both
def test_show_includes_the_regions_of_a_seeded_key(files, flags):
    arguments = files([{"show": "pay"}], [PAY | {"replicas": ["us-west-2"]}])
    assert "us-west-2: replica, Enabled" in meridian("scenario", "run", *arguments, *flags).stdout
