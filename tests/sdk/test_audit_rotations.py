"""In a scenario from `from-audit`, each Encrypt uses the key material that the trail shows."""

import json
import subprocess

import pytest

from cluster import CALL_S, EU, US, binary

# Each event is `TIME NAME [MATERIALS] [eu]`, with one letter for each material.
TRAILS = {
    "on-demand": "0 use a, 0 request, 1 use a, 2 ON_DEMAND ab, 2 use b",
    "no-request": "0 use a, 1 ON_DEMAND ab, 1 use b",
    "no-end": "0 request, 1 use a, 2 use b",
    "only-uses": "0 use a, 1 use b",
    "repeated-request": "0 request, 1 request, 2 use a, 3 ON_DEMAND ab, 3 use b",
    "twice": "0 use a, 1 ON_DEMAND ab, 1 use b, 2 ON_DEMAND bc, 2 use c",
    "adjacent": "0 use a, 0 request, 1 ON_DEMAND ab, 1 request, 2 use b, 3 ON_DEMAND bc, 3 use c",
    "one-second": "0 request, 1 use b, 1 ON_DEMAND ab, 1 use a",
    "replica": "0 request, 1 use a eu, 1 use a, 2 ON_DEMAND ab, 2 ON_DEMAND ab eu, 2 use b eu",
}
GENERATED = {
    "automatic": "0 use a, 1 AUTOMATIC ab, 1 use b",
    "automatic-replica": "0 use a, 1 AUTOMATIC ab, 1 use b, 2 AUTOMATIC ab eu, 2 use b eu",
}
IMPORTED = {
    "imports": "0 NEW b, 0 EXISTING b eu, 1 request, 2 use a eu, 3 ON_DEMAND ab, 3 use b eu",
    "last-import": "0 use a, 0 EXISTING b eu, 1 request, 2 use a, 3 ON_DEMAND ab, 3 use b",
}
CASES = [
    pytest.param(origin, trail, id=f"{origin}-{name}")
    for origin, more in [("AWS_KMS", GENERATED), ("EXTERNAL", IMPORTED)]
    for name, trail in (TRAILS | more).items()
]


def record(event, origin, key, seconds):
    time, name, *rest = event
    region = EU if "eu" in rest else US
    ids = [it * 64 for it in "".join(rest[:1])]
    if name == "request":
        members = {"eventName": "RotateKeyOnDemand"}
    elif name == "use":
        members = {"eventName": "Encrypt", "additionalEventData": {"keyMaterialId": ids[0]}}
    elif name in ("NEW", "EXISTING"):
        parameters = {"importType": f"{name}_KEY_MATERIAL", "keyMaterialId": ids[0]}
        members = {"eventName": "ImportKeyMaterial", "requestParameters": parameters}
    else:
        details = {
            "rotationType": name,
            "keyOrigin": origin,
            "previousKeyMaterialId": ids[0],
            "currentKeyMaterialId": ids[1],
        }
        members = {"eventName": "RotateKey", "serviceEventDetails": details}
    return members | {
        "eventSource": "kms.amazonaws.com",
        "eventTime": 1_793_700_000 + int(time) * seconds,
        "awsRegion": region,
        "resources": [{"ARN": f"arn:aws:kms:{region}:111122223333:key/{key}"}],
    }


def scenario(*arguments, stdin=None):
    command = [binary(), "scenario", *arguments]
    finished = subprocess.run(
        command, input=stdin, capture_output=True, text=True, timeout=4 * CALL_S, check=False
    )
    assert finished.returncode == 0, finished.stdout + finished.stderr
    return finished.stdout


def encrypted_with(history):
    events = [json.loads(it) for it in history.read_text().splitlines()]
    calls = {it["call"] for it in events if it.get("operation") == "Encrypt"}
    return [it["material"] for it in events if it.get("type") == "ok" and it["call"] in calls]


def check(directory, origin, trail, seconds, *flags):
    events = [it.split() for it in trail.split(", ")]
    key = "mrk-" + "7" * 32 if " eu" in trail else "5d1c0a52-7e3b-4c61-9a0f-2b8e6d4c1a37"
    records = [record(it, origin, key, seconds) for it in events]
    text = scenario("from-audit", "-", stdin=json.dumps(records))
    assert text.startswith(f"# {len(events)} records: {len(events)} played")
    assert ("external" in text) == ("EXTERNAL" in json.dumps(records))
    file, history = directory / "trail.yaml", directory / "history.jsonl"
    file.write_text(text)
    scenario("run", file, "--history", history, *flags)
    wanted = sorted(it[2] for it in events if it[1] == "use")
    used = encrypted_with(history)[: len(wanted)]
    assert [used.index(it) for it in used] == [wanted.index(it) for it in wanted], text


@pytest.mark.parametrize(("origin", "trail"), CASES)
def test_simulated(tmp_path, origin, trail):
    check(tmp_path, origin, trail, 60, "--simulate")


@pytest.mark.slow
@pytest.mark.parametrize(("origin", "trail"), CASES)
def test_live(tmp_path, origin, trail):
    # Longer than the two seconds that a rotation takes by itself.
    check(tmp_path, origin, trail, 3)
