"""What gRPC's specifications ask of a server, and the tools and proxies that rely on it."""

import json
import os
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import grpc
import pytest
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.message_factory import GetMessageClass
from grpc_reflection.v1alpha.reflection_pb2 import ServerReflectionRequest
from grpc_reflection.v1alpha.reflection_pb2_grpc import ServerReflectionStub

from calls import eventually
from cluster import CALL_S, EU, binary
from grpc_client import GrpcClient, aws_code
from launcher import http_request
from programs import node_modules, output, program
from schema import KEY_MANAGEMENT

PROTO = Path(__file__).resolve().parents[3] / "proto"
LARGE_DESCRIPTION = "é_" * 5000
slow = pytest.mark.slow


@pytest.fixture
def client(cluster):
    with closing(GrpcClient(cluster.address)) as client:
        yield client


def test_reflection_sends_imports_and_goes_on_after_an_error(client):
    requests = (
        ServerReflectionRequest(file_containing_symbol=it) for it in ("a.B", KEY_MANAGEMENT)
    )
    stub = ServerReflectionStub(client.channel)
    missing, found = stub.ServerReflectionInfo(requests, timeout=CALL_S)
    assert missing.error_response.error_code == grpc.StatusCode.NOT_FOUND.value[0]
    encoded = found.file_descriptor_response.file_descriptor_proto
    files = [FileDescriptorProto.FromString(it) for it in encoded]
    assert files[0].name == "meridian/v1/kms.proto"
    assert {name for it in files for name in it.dependency} == {it.name for it in files[1:]}


@pytest.mark.parametrize("method", [f"{KEY_MANAGEMENT}/ListKeys", "meridian.v1.Chaos/ListFaults"])
def test_another_content_type_is_unsupported(cluster, method):
    headers = {"Content-Type": "application/json"}
    assert http_request(cluster.address, CALL_S, "POST", f"/{method}", "{}", headers)[0] == 415


def test_health_lists_every_service(client):
    response = GetMessageClass(client.schema.method("grpc.health.v1.Health", "List").output_type)
    list_health = client.channel.unary_unary(
        "/grpc.health.v1.Health/List", None, response.FromString
    )
    statuses = list_health(b"", timeout=CALL_S).statuses
    assert {"", KEY_MANAGEMENT, "meridian.v1.KeySets", "meridian.v1.Chaos"} <= set(statuses)
    assert all(it.status == it.SERVING for it in statuses.values())


def test_the_program_writes_its_schema(tmp_path):
    def write(*flags):
        return subprocess.run([binary(), "proto", *flags], cwd=tmp_path, capture_output=True)

    def files(root):
        return {it.name: it.read_text() for it in root.glob("meridian/v1/*.proto")}

    assert write().returncode == write().returncode == 0
    edited = tmp_path / "proto/meridian/v1/kms.proto"
    edited.write_text("mine")
    assert b"--force" in write().stderr
    assert edited.read_text() == "mine"
    assert write("--force").returncode == 0
    assert files(tmp_path / "proto") == files(PROTO)
    sources = [f"meridian/v1/{it}" for it in files(PROTO)]
    protoc = [sys.executable, "-m", "grpc_tools.protoc", "-Iproto", "--python_out=.", *sources]
    subprocess.run(protoc, cwd=tmp_path, check=True)


def test_the_commands_name_the_target(cluster, printed):
    assert f"MERIDIAN_GRPC_TARGET={cluster.address}" in cluster.command("env")
    assert printed["MERIDIAN_GRPC_TARGET"].startswith("127.0.0.1:")
    assert "gRPC" in subprocess.check_output([binary(), "--help"], text=True)


@slow
def test_buf_curl(cluster):
    command = ["buf", "curl", "--http2-prior-knowledge", "-H", f"x-meridian-region: {EU}"]
    command += ["-d", "{}", f"{cluster.endpoint}/{KEY_MANAGEMENT}/CreateKey"]
    assert EU in json.loads(output([*command, "--protocol=grpc"]))["keyMetadata"]["arn"]
    command += ["--schema", PROTO]
    connect = subprocess.run(command, capture_output=True, text=True, timeout=CALL_S)
    assert "415" in connect.stderr


NODE_CLIENT = """
const grpc = require("@grpc/grpc-js");
const { GrpcReflection } = require("grpc-js-reflection-client");
const connection = [process.argv[1], grpc.credentials.createInsecure()];
new GrpcReflection(...connection).getDescriptorBySymbol("meridian.v1.KeyManagement").then((it) => {
  const kms = new (it.getPackageObject().meridian.v1.KeyManagement)(...connection);
  const metadata = grpc.Metadata.fromHttp2Headers({ "x-meridian-region": "eu-west-1" });
  kms.CreateKey({}, metadata, (error, response) => console.log(error ?? response));
});
"""


@slow
def test_the_reflection_client_of_node(cluster):
    variables = os.environ | {"NODE_PATH": str(node_modules())}
    assert f"arn:aws:kms:{EU}" in output(
        ["node", "-e", NODE_CLIENT, cluster.address], env=variables
    )


@pytest.fixture
def through_nginx(cluster, tmp_path_factory):
    directory = tmp_path_factory.mktemp("nginx")
    socket, config = directory / "socket", directory / "nginx.conf"
    modules = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    config.write_text(f"""
        daemon off; master_process off; pid {directory}/pid;
        {"user root root;" if os.geteuid() == 0 else ""}
        events {{}}
        http {{
            access_log off; {" ".join(f"{it}_temp_path {directory};" for it in modules)}
            server {{
                listen unix:{socket}; http2 on;
                location / {{ grpc_pass {cluster.address}; grpc_set_header Host localhost; }}
            }}
        }}
    """)
    # conda's script does not find its files through a symbolic link.
    with subprocess.Popen(
        [Path(program("nginx")).resolve(), "-e", "stderr", "-c", config]
    ) as nginx:
        try:
            eventually(socket.exists, True)
            with closing(GrpcClient(f"unix:{socket}")) as client:
                yield client
        finally:
            nginx.terminate()


@slow
def test_nginx_passes_streams_and_large_errors(through_nginx):
    key_id = through_nginx.call(EU, "CreateKey").key_metadata.key_id
    assert next(through_nginx.watch(EU, key_id)).key_state == "Enabled"
    with pytest.raises(grpc.RpcError) as caught:
        through_nginx.call(EU, "CreateKey", description=LARGE_DESCRIPTION)
    assert aws_code(caught.value) == "ValidationException"
