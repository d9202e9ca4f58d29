"""The AWS CLI, unmodified, from the virtual environment that runs the tests; and the
commands of `meridian` that a client runs."""

import base64
import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from calls import eventually
from cluster import ACCOUNT, AP, EU, US, Cluster, binary, started
from region_links import wait_for_idle_links


@pytest.fixture
def aws(cluster):
    """Runs `aws kms …`; the answer, or what it wrote to standard error."""

    def run(*arguments: str, region: str = US, fails: bool = False):
        environment = os.environ | {
            "AWS_ACCESS_KEY_ID": ACCOUNT,
            "AWS_SECRET_ACCESS_KEY": "any-secret",
            "AWS_ENDPOINT_URL_KMS": cluster.endpoint,
            "AWS_DEFAULT_REGION": region,
            "AWS_DEFAULT_OUTPUT": "json",
            "AWS_MAX_ATTEMPTS": "1",
            "AWS_PAGER": "",
        }
        program = Path(sys.executable).with_name("aws")
        finished = subprocess.run(
            [str(program), "kms", *arguments],
            env=environment,
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert (finished.returncode != 0) == fails, finished.stderr
        if fails:
            return finished.stderr
        return json.loads(finished.stdout) if finished.stdout else None

    return run


@pytest.mark.slow
def test_a_key_lives_its_life_through_the_command_line(aws, tmp_path):
    """A key is made, described, named, listed and used; a file goes in and comes
    back; then the key is disabled, and the error names it."""
    key = aws("create-key", "--description", "from the command line")["KeyMetadata"]
    key_id = key["KeyId"]
    assert aws("describe-key", "--key-id", key_id)["KeyMetadata"] == key
    alias = f"alias/cli-{key_id}"
    assert aws("create-alias", "--alias-name", alias, "--target-key-id", key_id) is None
    listed = aws("list-aliases", "--key-id", key_id)["Aliases"]
    assert [entry["AliasName"] for entry in listed] == [alias]
    assert key_id in {entry["KeyId"] for entry in aws("list-keys")["Keys"]}
    assert key_id not in {entry["KeyId"] for entry in aws("list-keys", region=EU)["Keys"]}

    secret, sealed = tmp_path / "secret", tmp_path / "sealed"
    secret.write_bytes(b"correct horse\n\x00\xff")
    encrypted = aws(
        "encrypt",
        *("--key-id", alias),
        *("--plaintext", f"fileb://{secret}"),
        *("--encryption-context", "for=me"),
    )
    sealed.write_bytes(base64.b64decode(encrypted["CiphertextBlob"]))
    opened = aws(
        "decrypt",
        *("--ciphertext-blob", f"fileb://{sealed}"),
        *("--encryption-context", "for=me"),
    )
    assert base64.b64decode(opened["Plaintext"]) == secret.read_bytes()
    assert opened["KeyId"] == key["Arn"]

    assert aws("disable-key", "--key-id", key_id) is None
    refusal = aws("encrypt", "--key-id", key_id, "--plaintext", "YQ==", fails=True)
    assert "(DisabledException)" in refusal
    assert f"{key['Arn']} is disabled." in refusal


def meridian(cluster: Cluster, *arguments: str):
    """The JSON that a client command prints."""
    return json.loads(cluster.command(*arguments, "--output", "json"))


def test_a_list_of_keys_has_one_line_for_each_key_of_the_cluster(cluster):
    """A key in three regions is one line, which marks the primary; a region in which
    the key has another state is named."""
    account = ("--account", "222233334444")
    assert "no keys yet" in cluster.command("key", "list", *account)
    create = ("key", "create", *account, "--region")
    orders = meridian(cluster, *create, EU, "--replicate-to", f"{US},{AP}", "--alias", "orders")
    single = meridian(cluster, *create, US, "--origin", "external")
    cluster.kms(AP, account[1]).disable_key(KeyId=orders["key_id"])

    listed = meridian(cluster, "key", "list", *account)
    by_id = {key["key_id"]: key for key in listed["keys"]}
    assert by_id.keys() == {orders["key_id"], single["key_id"]}
    assert by_id[orders["key_id"]] == {
        "key_id": orders["key_id"],
        "aliases": ["alias/orders"],
        "origin": "AWS_KMS",
        "multi_region": True,
        "primary_region": EU,
        "regions": [
            {"region": EU, "key_state": "Enabled"},
            {"region": US, "key_state": "Enabled"},
            {"region": AP, "key_state": "Disabled"},
        ],
    }
    assert by_id[single["key_id"]]["primary_region"] is None

    headings, *lines = cluster.command("key", "list", *account).splitlines()
    assert headings.split() == ["KEY", "REGIONS", "ORIGIN", "STATE"]
    assert [re.split("  +", line) for line in lines] == [
        ["alias/orders", f"{EU} (primary), {US}, {AP}", "AWS_KMS", f"Enabled, Disabled in {AP}"],
        [single["key_id"], US, "EXTERNAL", "PendingImport"],
    ]


def test_healing_names_the_faults_that_were_still_active(links):
    """A fault that has ended by itself is not healed any more."""
    kept = meridian(links, "chaos", "cut", US, EU)
    passed = meridian(links, "chaos", "cut", US, AP, "--for", "100ms")
    eventually(lambda: meridian(links, "chaos", "list")["faults"], [kept])
    assert meridian(links, "chaos", "heal") == {"removed": 1, "faults": [kept]}
    assert links.command("chaos", "heal") == "no fault was active\n"

    cut = meridian(links, "chaos", "cut", US, EU)
    crash = meridian(links, "chaos", "crash", AP)
    healed = links.command("chaos", "heal", cut["id"])
    assert healed == f"ended 1 fault:\n  {US} ↔ {EU}: cut\n"
    assert links.command("chaos", "heal") == f"ended 1 fault:\n  {AP}: crash\n"
    for gone in (passed, crash):
        status, body = links.http("DELETE", f"/chaos/faults/{gone['id']}")
        assert (status, b"no active fault has the ID" in body) == (404, True)


def test_an_alias_may_be_named_without_its_prefix(cluster):
    create = ("key", "create", "--region", EU, "--alias")
    key = meridian(cluster, *create, "team/plain")
    for name in ("team/plain", "alias/team/plain", key["key_id"]):
        assert meridian(cluster, "key", "show", name)["key_id"] == key["key_id"]
    # A key with this ID comes before an alias with this name.
    meridian(cluster, *create, key["key_id"])
    assert meridian(cluster, "key", "show", key["key_id"])["key_id"] == key["key_id"]


def test_the_status_tells_how_each_region_is(tmp_path):
    with started(Cluster(tmp_path, (US, EU, AP), nodes_per_region=3)) as cluster:
        wait_for_idle_links(cluster)
        leader = cluster.region_status(US)["leader"]
        for fault in (("cut", US, EU), ("crash", f"{US}/{leader % 3 + 1}"), ("crash", AP)):
            cluster.command("chaos", *fault)
        _, *rows = cluster.command("chaos", "list").splitlines()
        faults = [re.split("  +", row) for row in rows]
        assert len(faults) == 3
        cluster.command("clock", "advance", "36h", "--region", EU)

        def run(*arguments: str) -> tuple[int, str]:
            command = [binary(), *arguments, "--endpoint", cluster.endpoint]
            finished = subprocess.run(command, capture_output=True, text=True, timeout=60)
            return finished.returncode, finished.stdout

        def shown() -> list[list[str]]:
            return [re.split("  +", line) for line in run("status")[1].splitlines()]

        eventually(
            shown,
            [
                ["REGION", "LEADER", "NODES UP", "FAULTS", "CLOCK"],
                [US, f"node {leader}", "2 of 3", "2", "real time"],
                [EU, f"node {cluster.region_status(EU)['leader']}", "3 of 3", "1", "1d 12h ahead"],
                [AP, "none", "0 of 3", "1", "unknown"],
                *([f"fault {id}: {words}"] for id, words, _ in faults),
                [f"down: {AP} (no leader)"],
                ["", f"no node of {AP} is running in this process"],
            ],
        )
        assert [run("status")[0], run("health")[0], run("health", "--live")[0]] == [3, 1, 0]
        code, printed = run("status", "--output", "json")
        assert code == 3
        told = json.loads(printed)
        assert told["regions_without_seed"] == []
        eu = told["regions"][1]
        assert (eu["region"], eu["faults"], eu["clock_offset_ms"]) == (EU, 1, 36 * 3_600_000)
        version = subprocess.check_output([binary(), "--version"], text=True).split()[1]
        node = {"reachable": True, "version": version}
        assert eu["nodes"] == [{"id": id, **node} for id in (1, 2, 3)]
        cluster.heal()
        eventually(lambda: run("status")[0], 0)


def test_a_profile_is_one_line(links):
    wait_for_idle_links(links)
    [line] = links.command("chaos", "profile", "aws-typical").splitlines()
    assert line.startswith("profile aws-typical: ")
    cut = meridian(links, "chaos", "cut", US, EU)
    faults = meridian(links, "chaos", "list")["faults"]
    assert len(faults) > 30

    first, _, row = links.command("chaos", "list").splitlines()
    assert (first, row.split()[0]) == (line, cut["id"])
    rows = links.command("chaos", "list", "--verbose").splitlines()[2:]
    numbered = [f"aws-typical-{number}" for number in range(len(faults) - 1)]
    assert [row.split()[0] for row in rows] == [*numbered, cut["id"]]

    _, *regions, fault, last = links.command("status").splitlines()
    assert [re.split("  +", row)[3] for row in regions] == ["1", "1", "0", "0"]
    assert (fault, last) == (f"fault {cut['id']}: {US} ↔ {EU}: cut", line)
    healed = links.command("chaos", "heal")
    assert healed == f"ended the profile aws-typical\nended 1 fault:\n  {US} ↔ {EU}: cut\n"


def test_material_is_imported_again_only_where_it_is_missing(cluster, tmp_path):
    """One region has lost the first material, another the second, and a new replica has
    neither. A file that is not named is asked for, and the others are imported."""
    first, second, other = (str(tmp_path / name) for name in ("first", "second", "other"))
    Path(other).write_bytes(bytes(32))
    create = ("key", "create", "--region", US, "--origin", "external", "--replicate-to", EU)
    made = meridian(cluster, *create, "--material", "random", "--save", first)
    key, old = made["key_id"], made["regions"][0]["current_key_material_id"]
    rotated = meridian(cluster, "key", "rotate", key, "--new-material", "random", "--save", second)
    new = rotated["regions"][0]["current_key_material_id"]
    us, eu = (cluster.kms(region, "0" * 12) for region in (US, EU))
    us.replicate_key(KeyId=key, ReplicaRegion=AP)
    eu.delete_imported_key_material(KeyId=key, KeyMaterialId=old)
    cluster.command("chaos", "expire-material", US, "--key", key, "--material", new)

    def held() -> dict[str, list[bool]]:
        regions = meridian(cluster, "key", "show", key)["regions"]
        return {
            it["region"]: [material["import_state"] == "IMPORTED" for material in it["materials"]]
            for it in regions
        }

    eventually(held, {US: [True, False], EU: [False, True], AP: [False, False]})
    again = ("key", "import", key, "--again", "--material", other, "--material")
    with pytest.raises(AssertionError, match="none of the files contains"):
        cluster.command("key", "import", key, "--again")
    with pytest.raises(AssertionError, match=f"material {old[:12]}, which is missing in .*{EU}"):
        cluster.command(*again, second)
    assert held() == {US: [True, True], EU: [False, True], AP: [False, True]}
    told = cluster.command(*again, first)
    assert re.findall(r"^(\S+) +imported", told, re.M) == [AP, EU]
    assert held() == {US: [True, True], EU: [True, True], AP: [True, True]}
    assert "no key material is missing" in cluster.command(*again, first)


def test_a_region_with_data_is_not_left_out(tmp_path):
    """The data of two regions does not start with only one of them. Without this wish the other
    one is there again, with its keys."""
    data = tmp_path / "data"
    with started(Cluster(tmp_path, (US, EU), nodes_per_region=1, data=data)) as cluster:
        key = meridian(cluster, "key", "create", "--region", EU)["key_id"]
    advice = f"the keys of {EU} in .* would be unavailable: .* `--regions {US},{EU}`"
    with pytest.raises(RuntimeError, match=advice):
        Cluster(tmp_path, (US,), nodes_per_region=1, data=data, flags=("--only",)).start()
    with started(Cluster(tmp_path, (US,), nodes_per_region=1, data=data)) as cluster:
        assert meridian(cluster, "key", "show", key)["regions"][0]["region"] == EU
