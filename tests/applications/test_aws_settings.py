"""An application under `meridian test` has no way to its user's AWS account.

The profiles are made up, and every address is on loopback.
"""

import http.server
import json
import sys
import threading

import pytest

from harness import meridian_test
from programs import node_modules

CONFIG = """
[default]
region = eu-west-1
ignore_configured_endpoint_urls = true
use_fips_endpoint = true

[profile prod]
ignore_configured_endpoint_urls = true
use_dualstack_endpoint = true

[profile tool]
credential_process = false

[profile role]
role_arn = arn:aws:iam::111122223333:role/admin
source_profile = prod
"""

CREDENTIALS = """
[prod]
aws_access_key_id = MADEUP
aws_secret_access_key = made-up
"""

# Prints what each client would use. It calls only after it has seen that the address is loopback.
IN_PYTHON = """
import boto3, botocore.exceptions, json, sys
seen = {}
for profile in sys.argv[2:]:
    session = boto3.Session(profile_name=profile or None)
    client = session.client(sys.argv[1])
    credentials = session.get_credentials()
    seen[profile] = [credentials.access_key, credentials.token, client.meta.endpoint_url]
    if client.meta.endpoint_url.startswith("http://127.0.0.1:"):
        try:
            client.list_keys() if sys.argv[1] == "kms" else client.list_secrets()
            seen[profile].append(client.meta.region_name)
        except botocore.exceptions.ClientError as error:
            seen[profile].append(str(error))
print(json.dumps(seen))
"""

IN_JAVASCRIPT = """
process.env.AWS_PROFILE = 'prod'
const { KMSClient, ListKeysCommand } = require('@aws-sdk/client-kms')
const kms = new KMSClient({})
kms.middlewareStack.add((next) => (call) => {
  if (call.request.hostname !== '127.0.0.1') throw new Error(call.request.hostname)
  return next(call)
}, { step: 'build' })
kms.send(new ListKeysCommand({})).then(async () => {
  console.log((await kms.config.credentials()).accessKeyId)
})
"""


@pytest.fixture
def server():
    """A loopback server that answers `{}`, with the requests that it got."""
    requests = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            requests.append(self.headers.get("X-Amz-Target"))
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.send_response(200)
            self.send_header("Content-Length", "2")
            self.end_headers()
            self.wfile.write(b"{}")

        do_GET = do_PUT = do_POST

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as listening:
        threading.Thread(target=listening.serve_forever, args=(0.01,), daemon=True).start()
        yield f"http://127.0.0.1:{listening.server_port}", requests
        listening.shutdown()


@pytest.fixture
def user(tmp_path):
    """The environment of a user with several profiles."""
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws/config").write_text(CONFIG)
    (tmp_path / ".aws/credentials").write_text(CREDENTIALS)
    unset = ("AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE", "AWS_REGION", "AWS_DEFAULT_REGION")
    return dict.fromkeys(unset, "") | {"HOME": str(tmp_path)}


def clients(user, service, *profiles, flags=()):
    command = (sys.executable, "-c", IN_PYTHON, service, *profiles)
    finished = meridian_test("--allow-no-calls", *flags, "--", *command, variables=user)
    assert finished.returncode == 0, finished.stderr
    return json.loads(finished.stdout)


def test_every_profile_has_test_credentials_and_reaches_the_cluster(user, server):
    url, requests = server
    user |= {
        "HTTP_PROXY": url,
        "http_proxy": url,
        "NO_PROXY": "",
        "no_proxy": "",
        "AWS_SECURITY_TOKEN": "made-up",
        "AWS_CREDENTIAL_EXPIRATION": "2001-01-01T00:00:00Z",
        "AWS_CONTAINER_CREDENTIALS_FULL_URI": url,
        "AWS_USE_FIPS_ENDPOINT": "true",
        "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true",
    }
    seen = clients(user, "kms", "", "default", "prod", "tool", "role")
    for profile, (access_key, token, _, region) in seen.items():
        assert (access_key, token, region) == ("test", None, "eu-west-1"), profile
    user["NODE_PATH"] = str(node_modules())
    finished = meridian_test("--", "node", "-e", IN_JAVASCRIPT, variables=user)
    assert (finished.returncode, finished.stdout) == (0, "test\n"), finished.stderr
    assert requests == []


def test_another_service_is_refused_or_forwarded(user, server):
    url, requests = server
    assert "--others URL" in clients(user, "secretsmanager", "prod")["prod"][3]
    clients(user, "secretsmanager", "prod", flags=("--others", url))
    assert requests == ["secretsmanager.ListSecrets"]


@pytest.mark.slow
def test_the_user_keeps_an_endpoint_of_another_service(user, server, tmp_path):
    url, requests = server
    services = f"[services own]\nsecrets_manager =\n  endpoint_url = {url}\n"
    (tmp_path / ".aws/config").write_text(f"{CONFIG}[profile local]\nservices = own\n{services}")
    seen = clients(user, "secretsmanager", "local", "prod")
    assert (seen["local"][2], len(requests)) == (url, 1)
    assert "--others URL" in seen["prod"][3]


def test_real_aws_gives_the_settings_back_and_keeps_kms_on_the_cluster(user, tmp_path):
    user |= {
        "AWS_CONFIG_FILE": str(tmp_path / ".aws/config"),
        "AWS_SHARED_CREDENTIALS_FILE": str(tmp_path / ".aws/credentials"),
    }
    access_key, _, _, region = clients(user, "kms", "prod", flags=("--real-aws",))["prod"]
    assert (access_key, region) == ("MADEUP", "eu-west-1")
