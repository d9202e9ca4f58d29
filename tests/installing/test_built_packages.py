"""The files that deploy/packages/build makes, each installed in an empty directory."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

import pytest

from install import ROOT
from newcomer import VERSION, documented
from registry import manifest_of, npm_registry

TOOLS = Path(sys.executable).parent
BUILD = ROOT / "deploy/packages/build"
LICENSE = (ROOT / "LICENSE").read_bytes()
SDK = json.loads((ROOT / "tests/sdk/js/package.json").read_text())["dependencies"]
KMS_CLIENT = f"@aws-sdk/client-kms@{SDK['@aws-sdk/client-kms']}"
JEST = "jest@30.5.2"
NPM_PLATFORMS = {f"meridian-kms-{a}-{b}" for a in ("linux", "darwin") for b in ("x64", "arm64")}
STOP_S = 60

PIP_INSTALL = 'pip install "$PACKAGES"/meridian_kms-*.whl'
NPM_INSTALL = 'npm install --save-dev "$PACKAGES"/meridian-kms-*.tgz'


def unpack_archive(user) -> Path:
    user.run(documented('tar -xzf "$PACKAGES"/meridian-*.tar.gz'))
    [folder] = user.directory.glob("meridian-*")
    return folder


@pytest.fixture
def npm_user(user):
    (user.directory / "package.json").write_text("{}")
    # Without "yes", npx never fetches a command that is not installed.
    user.env |= {f"npm_config_{it}": "false" for it in ("audit", "fund", "update_notifier", "yes")}
    return user


def test_the_archive(user):
    folder = unpack_archive(user)
    user.add_to_path(folder)
    user.check_command()
    assert (folder / "LICENSE").read_bytes() == LICENSE
    assert "meridian_node" not in user.attempt(f"nm '{folder}/meridian'").stdout

    completions = {it.name: it.read_text() for it in (folder / "completions").iterdir()}
    assert len(completions) == 5
    assert all("rotation" in it for it in completions.values())
    assert completions["_meridian"].startswith("#compdef meridian")
    complete = "COMP_WORDS=(meridian hu); COMP_CWORD=1; _meridian meridian hu meridian"
    script = f"set +eu; . '{folder}/completions/meridian.bash'; {complete}; echo $COMPREPLY"
    assert user.run(script) == "hunt\n"


def test_the_wheel_is_valid(user, packages):
    [wheel] = packages.glob("*.whl")
    assert "PASSED" in user.run(f"'{TOOLS}/twine' check --strict '{wheel}'")
    with zipfile.ZipFile(wheel) as files:
        assert files.read(f"meridian_kms-{VERSION}.dist-info/licenses/LICENSE") == LICENSE
    tags = wheel.stem.removeprefix(f"meridian_kms-{VERSION}-py3-none-").split(".")
    if sys.platform == "linux":
        said = user.run(f"'{TOOLS}/auditwheel' show '{wheel}'")
        assert re.search(r'platform\s+tag:\s+"(manylinux_\w+)"', said)[1] in tags
    else:
        assert tags == [f"macosx_11_0_{os.uname().machine}"]


def test_pip_installs_the_wheel(user):
    user.activate_venv()
    path = user.env["PATH"]
    user.run(documented(PIP_INSTALL))
    user.check_command()
    user.check_rotation_example()

    # The package finds its program also if the environment is not activated.
    user.run("pip install pytest")
    shutil.copytree(ROOT / "clients/python/tests", user.directory / "tests")
    inactive = path.partition(os.pathsep)[2]
    assert " passed" in user.run("venv/bin/pytest -q tests", PATH=inactive)
    assert VERSION in user.run("venv/bin/python -m meridian_kms --version", PATH=inactive)


def test_pip_installs_the_wheel_into_a_folder(user):
    user.run(f"'{TOOLS}/python' -m {PIP_INSTALL} --no-deps --target libraries")
    command = f"'{TOOLS}/python' -m meridian_kms --version"
    assert user.run(command, PYTHONPATH="libraries") == f"meridian {VERSION}\n"


def test_uvx_runs_the_wheel(user):
    user.env |= {"UV_CACHE_DIR": "uv-cache", "UV_PYTHON": sys.executable, "UV_SYSTEM_CERTS": "1"}
    user.add_to_path(TOOLS)
    command = documented('uvx --from "$PACKAGES"/meridian_kms-*.whl meridian --version')
    user.check_command(command.removesuffix(" --version"))


def test_npm_installs_the_files_without_asking_a_registry(npm_user, packages):
    with npm_registry([]) as (url, requested):
        npm_user.env["npm_config_registry"] = url
        npm_user.run(documented(NPM_INSTALL))
        npm_user.run("npm ci")
        npm_user.check_command("npx meridian")
    assert requested == []
    for package in packages.glob("*.tgz"):
        with tarfile.open(package) as files:
            assert files.extractfile("package/LICENSE").read() == LICENSE


def test_the_npm_package_passes_its_tests(npm_user):
    npm_user.run(f"npm pkg set type=module && {NPM_INSTALL} {KMS_CLIENT}")
    shutil.copytree(ROOT / "clients/javascript/test", npm_user.directory / "test")
    assert re.search(r"\bpass [1-9]", npm_user.run("node --test"))


def test_jest_needs_no_configuration(npm_user):
    npm_user.run(f"{NPM_INSTALL} {KMS_CLIENT} {JEST}")
    for name in ("first.test.js", "second.test.js"):
        shutil.copy(Path(__file__).parent / "jest/first.test.js", npm_user.directory / name)
    temporary = npm_user.directory / "tmp"
    temporary.mkdir()
    said = npm_user.run("npx jest --runInBand", TMPDIR=str(temporary))
    assert re.search(r"Tests: +2 passed, 2 total", said)
    assert "did not exit" not in said
    # The second file has reset the process of the first.
    first, second = (npm_user.directory / "endpoints").read_text().split()
    assert first == second
    assert list(temporary.glob("meridian-*")) == []


def test_the_npm_command_gets_signals_and_returns_exit_codes(npm_user):
    npm_user.run(NPM_INSTALL)
    command = npm_user.directory / "node_modules/.bin/meridian"
    assert npm_user.attempt(f"'{command}' --no-such-flag").returncode == 2
    up = [command, "up", "--ephemeral", "--attached", "--listen=127.0.0.1:0", "--output=json"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(up, env=npm_user.env, start_new_session=True, **pipes) as cluster:
        assert "endpoint" in json.loads(cluster.stdout.readline())
        # Ctrl-C goes to the whole process group.
        os.killpg(cluster.pid, signal.SIGINT)
        assert cluster.wait(STOP_S) == 0


def test_npm_without_the_platform_package_uses_the_path_or_names_the_package(npm_user, packages):
    npm_user.run(f'npm install "$PACKAGES"/meridian-kms-{VERSION}.tgz')
    (npm_user.directory / "only-node").mkdir()
    (npm_user.directory / "only-node/node").symlink_to(
        npm_user.run("node -p process.execPath")[:-1]
    )
    said = npm_user.fail("PATH=$PWD/node_modules/.bin:$PWD/only-node meridian --version")
    [program] = packages.glob("meridian-kms-*-*-*.tgz")
    assert f"install the file of the package {manifest_of(program)['name']}" in said

    npm_user.add_to_path(unpack_archive(npm_user))
    assert npm_user.run("npx meridian --version") == f"meridian {VERSION}\n"


def add_other_platforms(files: Path) -> None:
    """Adds packages without a program for the three platforms that were not built."""
    [ours] = map(manifest_of, files.glob("meridian-kms-*-*-*.tgz"))
    others = NPM_PLATFORMS - {ours["name"]}
    assert len(others) == 3
    for name in others:
        *_, system, processor = name.split("-")
        manifest = ours | {"name": name, "os": [system], "cpu": [processor]}
        (files / "package.json").write_text(json.dumps(manifest))
        with tarfile.open(files / f"{name}-{VERSION}.tgz", "w:gz") as tar:
            tar.add(files / "package.json", "package/package.json")


def test_a_project_can_name_the_files_of_all_platforms(npm_user, packages):
    files = shutil.copytree(packages, npm_user.directory / "files")
    client = files / f"meridian-kms-{VERSION}.tgz"
    add_other_platforms(files)
    npm_user.run("npm install --save-optional --force ./files/meridian-kms-*-*-*.tgz")
    npm_user.run(f"npm install --save-dev '{client}' && npm ci")
    assert len(list(npm_user.directory.glob("node_modules/meridian-kms-*"))) == 1
    assert npm_user.run("npx meridian --version") == f"meridian {VERSION}\n"


def test_from_a_registry_npm_fetches_only_the_package_of_this_platform(npm_user):
    program = unpack_archive(npm_user) / "meridian"
    npm_user.run(f"'{BUILD}' --for-registry --program '{program}' --out files")
    files = npm_user.directory / "files"
    client = files / f"meridian-kms-{VERSION}.tgz"
    [ours] = files.glob("meridian-kms-*-*-*.tgz")
    assert manifest_of(client)["optionalDependencies"] == dict.fromkeys(NPM_PLATFORMS, VERSION)
    add_other_platforms(files)

    with npm_registry(files.glob("*.tgz")) as (url, requested):
        npm_user.run(f"npm install --registry {url} --cache npm-cache meridian-kms")
    assert {it for it in requested if it.endswith(".tgz")} == {f"/{client.name}", f"/{ours.name}"}
    assert npm_user.run("npx --no -- meridian --version") == f"meridian {VERSION}\n"


def test_the_build_names_a_wrong_program(newcomer):
    assert "missing is not a file" in newcomer.fail(f"'{BUILD}' --program missing --out files")
    source = '#include <stdio.h>\nint main(void) { puts("meridian 0.0.1"); }\n'
    (newcomer.directory / "old.c").write_text(source)
    said = newcomer.fail(f"cc -o old old.c && '{BUILD}' --program old --out files")
    assert f"is `meridian 0.0.1`, but this checkout is `meridian {VERSION}`" in said
