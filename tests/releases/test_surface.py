"""Programs that were written against any release keep working."""

import json
from pathlib import Path

import grpc
import pytest
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

import surface
from frozen import FIXTURES, PROGRAM, differences, each_release, recorded, releases_with, unpack
from outputs import OUTPUTS
from processes import ACCOUNT, EU, US, CallFailed, run, up


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with up(PROGRAM, tmp_path_factory.mktemp("surface"), "--ephemeral") as running:
        yield running


@pytest.fixture(scope="module")
def documented():
    return {command: ["", *flags] for command, flags in surface.commands(PROGRAM)}


def listed(cluster):
    """The active faults without their IDs and durations, which are then ended."""
    faults = json.loads(cluster.http("GET", "/chaos/faults"))["faults"]
    cluster.http("DELETE", "/chaos/faults")
    return [{k: v for k, v in it.items() if k not in ("id", "duration_ms")} for it in faults]


def lasting_faults(release):
    """Expired material is not a fault that stays active."""
    faults = recorded(release, "faults").items()
    return [fault for command, fault in faults if not command.startswith("expire-material")]


def without_exceptions(fault):
    """`stretch.phase` has another value in each schema, and keeps the current one."""
    return json.loads(json.dumps(fault).replace('"PHASE_', '"'))


@each_release
def test_every_command_takes_its_flags(release, documented):
    for command, flags in recorded(release, "commands").items():
        # Old names are not in the help, so they are tried.
        for flag in {"", *flags} - {*documented.get(command, [])}:
            _, _, stderr = run(PROGRAM, *command.split(), *flag.split(), "--help")
            is_placeholder = flag.endswith("=VALUE") and stderr.startswith("error: invalid value")
            assert not stderr or is_placeholder, f"{command} {flag}: {stderr}"
    assert set(recorded(release, "variables")) <= set(surface.variables(PROGRAM))


@each_release
def test_commands_and_routes_keep_their_json_and_metrics_their_names(release, tmp_path):
    with up(PROGRAM, tmp_path, "--ephemeral", "--record=history.jsonl") as cluster:
        # The report names the key of a failed request only if one fails on an existing key.
        key = cluster.kms(US, "CreateKey", Origin="EXTERNAL")["KeyMetadata"]["KeyId"]
        with pytest.raises(CallFailed):
            cluster.kms(US, "Encrypt", KeyId=key, Plaintext="aGVsbG8=")
        lost = {
            step: sorted(set(shape) - set(surface.session(cluster, step)))
            for step, shape in recorded(release, "json").items()
        }
        lost["metrics"] = sorted(set(recorded(release, "metrics")) - set(surface.metrics(cluster)))
    assert {step: paths for step, paths in lost.items() if paths} == {}


def test_the_status_of_a_key_keeps_the_shape_of_an_undelivered_change(tmp_path, monkeypatch):
    """As 490d2475 prints it. `surface.TRANSIENT` keeps these members out of the fixtures."""
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", ACCOUNT)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "any")
    with up(PROGRAM, tmp_path, "--ephemeral", "--nodes-per-region=1") as cluster:
        cluster.command("key", "create", f"--region={US}", f"--replicate-to={EU}", "--alias=orders")
        key = cluster.kms(US, "DescribeKey", KeyId="alias/orders")["KeyMetadata"]["KeyId"]
        cluster.http("GET", "/convergence?timeout_ms=30000")
        cluster.command("chaos", "cut", US, EU)
        cluster.kms(US, "EnableKeyRotation", KeyId=key)
        status = json.loads(cluster.command("key", "show", key, "--output=json"))["status"]
    assert status["undelivered"] == [[US, EU]]
    [sentence] = status["sentences"]
    assert isinstance(sentence, str) and EU in sentence


@pytest.mark.parametrize("name", OUTPUTS)
def test_output_keeps_its_fields_values_and_exit_codes(name, tmp_path):
    files = {it: FIXTURES / it / "outputs.json" for it in releases_with("outputs")}
    outputs = {release: json.loads(file.read_text()) for release, file in files.items()}
    old = {release: it[name] for release, it in outputs.items() if name in it}
    assert old
    assert differences(old, dict.fromkeys(old, OUTPUTS[name](PROGRAM, tmp_path))) == []


@each_release
def test_every_chaos_command_injects_the_fault_that_it_did(release, cluster):
    faults = recorded(release, "faults")
    assert len(faults) >= 27
    for command, fault in faults.items():
        assert not differences(without_exceptions(fault), surface.inject(cluster, command)), command


@each_release
def test_every_fault_is_taken_as_json_and_listed_as_it_was(release, cluster):
    for fault in lasting_faults(release):
        cluster.http("POST", "/chaos/faults", json.dumps(fault))
        [shown] = listed(cluster)
        fault.pop("duration_ms", None)
        assert not differences(without_exceptions(fault), shown), fault
        cluster.http("POST", "/chaos/faults", json.dumps(shown))
        assert listed(cluster) == [shown]


@each_release
def test_a_generated_grpc_client_adds_every_fault(release, cluster, tmp_path):
    files = descriptor_pb2.FileDescriptorSet.FromString(
        (unpack(release, "files", tmp_path) / "descriptors.binpb").read_bytes()
    )
    pool = descriptor_pool.DescriptorPool()
    for file in files.file:
        pool.Add(file)
    request, response = (
        message_factory.GetMessageClass(pool.FindMessageTypeByName(f"meridian.v1.AddFault{it}"))
        for it in ("Request", "Response")
    )
    with grpc.insecure_channel(f"127.0.0.1:{cluster.port}") as channel:
        add = channel.unary_unary(
            "/meridian.v1.Chaos/AddFault", request.SerializeToString, response.FromString
        )
        for fault in lasting_faults(release):
            sent = json_format.ParseDict({"fault": fault}, request(), ignore_unknown_fields=True)
            assert add(sent, timeout=30).id
            fault.pop("duration_ms", None)
            assert not differences([without_exceptions(fault)], listed(cluster)), fault


def test_a_fault_that_fired_is_counted_under_both_labels(tmp_path):
    with up(PROGRAM, tmp_path, "--ephemeral", f"--regions={US}") as cluster:
        cluster.command("chaos", "refuse", US, "ThrottlingException")
        with pytest.raises(CallFailed, match="ThrottlingException"):
            cluster.kms(US, "ListKeys")
        fired = json.loads(cluster.http("GET", "/chaos/faults"))["fired"]
        assert fired == {"refuse": 1, "calls refuse": 1}
        for label in fired:
            line = f'meridian_faults_fired_total{{kind="{label}"}} 1\n'
            assert line in cluster.http("GET", "/metrics")


def test_without_a_seed_any_cloud_hsm_cluster_exists(cluster):
    store = {
        "TrustAnchorCertificate": "-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----",
        "KeyStorePassword": "kmsuser-password",
        "CustomKeyStoreName": "unlisted",
    }
    with pytest.raises(CallFailed, match="CloudHsmClusterNotFoundException"):
        cluster.kms(US, "CreateCustomKeyStore", CloudHsmClusterId="cluster-missingaaaa", **store)
    cluster.kms(US, "CreateCustomKeyStore", CloudHsmClusterId="cluster-aaaaaaaaaaa", **store)


def test_a_public_address_is_refused_by_the_port_that_was_given(tmp_path):
    code, _, stderr = run(PROGRAM, "up", "--ephemeral", "--listen=0.0.0.0:0", cwd=tmp_path)
    assert code == 1
    assert "0.0.0.0:0 is reachable from other hosts without authentication" in stderr
    assert "--public" in stderr


@each_release
def test_the_client_packages_keep_their_public_names(release):
    current = surface.client_names(Path(__file__).parents[2])
    assert all(current.values())
    for language, names in recorded(release, "clients").items():
        assert set(names) - set(current[language]) == set(), language
