"""Installs what tests/run and tests/lint need, under the target directory where possible."""

from __future__ import annotations

import glob
import os
import shutil
import subprocess
import sys
import zipfile
from collections.abc import Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR") or ROOT / "target").resolve()
VENV = TARGET / "sdk-venv"
# Links to single programs, so that the rest of a conda environment stays off the PATH.
BIN = TARGET / "tools" / "bin"
IS_CI = os.environ.get("CI") == "true"

NODE_MIN = 20
GO_MIN = "1.26"
ANSIBLE = "12.3.0"
CARGO_TOOLS = {"cargo-deny": "0.19.0"}
# The conda-forge packages of each program.
CONDA = {
    **{name: [f"{name}={version}"] for name, version in CARGO_TOOLS.items()},
    "gradle": ["gradle=9.3.1"],
    "grpcurl": ["grpcurl=1.9.3"],
    "nginx": ["nginx=1.31.1"],
    "node": ["nodejs=24.16.0"],
    "shellcheck": ["shellcheck=0.11.0"],
    "sops": ["go-sops=3.13.1"],
    "tofu": ["opentofu=1.11.5", "terraform-provider-aws=6.46.0"],
    "vault": ["vault=2.0.1"],
}
# The oldest and the newest runtime that the plugins accept, as conda-forge packages.
RUNTIMES = {
    "python-oldest": ["python=3.9.23"],
    "python-newest": ["python=3.15.1"],
    "node-oldest": ["nodejs=20.17.0"],
    "node-newest": ["nodejs=26.10.0"],
}
# The Debian packages of each program.
APT = {
    "chromium": ["chromium"],
    "curl": ["curl"],
    "faketime": ["faketime"],
    "ip": ["iproute2"],
    "iptables": ["iptables"],
    "mmdebstrap": ["mmdebstrap", "debian-archive-keyring"],
    "mvn": ["maven", "default-jdk-headless"],
    "nft": ["nftables"],
    "openssl": ["openssl"],
    "podman": ["podman", "aardvark-dns", "catatonit", "netavark"],
    "runc": ["runc"],
    "shellcheck": ["shellcheck"],
    "tc": ["iproute2"],
    "unshare": ["util-linux"],
    "venv": ["python3-venv"],
}


class Missing(Exception):
    """A program is not installed. The message has the command that installs it."""

    def __init__(self, name: str) -> None:
        super().__init__(skip_reason(name))


def skip_reason(name: str) -> str:
    """Says that a program is missing, and how to install it."""
    if name in APT:
        return f"needs {name}: sudo apt-get install {' '.join(APT[name])}"
    if name == "namespaces":
        return "needs Linux namespaces: allow unprivileged user namespaces, or run as root"
    if name == "root":
        return "needs root on Linux, for podman in namespaces of its own"
    if name in ("node", "npm", "buf"):
        return f"needs {name}: install Node.js {NODE_MIN} or newer, or micromamba; then tests/run"
    if name in ("go", "gofmt"):
        return f"needs {name} {GO_MIN} or newer: micromamba install --channel conda-forge go"
    if name in CONDA or name in RUNTIMES:
        return f"needs {name}: install micromamba; then tests/run --all"
    return f"needs {name}: tests/run --all"


def prepend_path(directory: Path) -> None:
    os.environ["PATH"] = f"{directory}{os.pathsep}{os.environ['PATH']}"


def is_installed(name: str) -> bool:
    if name == "venv":
        command = [sys.executable, "-c", "import ensurepip, venv"]
        return subprocess.run(command, capture_output=True, check=False).returncode == 0
    if name == "faketime":
        return bool(glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1"))
    names = [name, "google-chrome"] if name == "chromium" else [name]
    path = os.pathsep.join([os.environ["PATH"], "/usr/sbin", "/sbin"])
    return any(shutil.which(it, path=path) for it in names)


def require(*names: str) -> None:
    for name in names:
        if not is_installed(name):
            raise Missing(name)


def system_packages(programs: Sequence[str], allowed: bool) -> None:
    """Installs the missing programs with apt-get, if the caller or CI=true allows it."""
    packages = sorted({it for name in programs if not is_installed(name) for it in APT[name]})
    if packages and (allowed or IS_CI) and shutil.which("apt-get"):
        sudo = [] if os.geteuid() == 0 else ["sudo"]
        apt_get = [*sudo, "env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "-qq"]
        # Another installation may be running, such as the automatic updates of a new machine.
        apt_get += ["--option", "DPkg::Lock::Timeout=300"]
        _run(*apt_get, "update")
        _run(*apt_get, "install", "--yes", *packages)


def python_packages(requirements: Path) -> None:
    """Installs a requirements file into the virtual environment."""
    stamp = VENV / requirements.name
    if not (VENV / "bin" / "pip").exists() or not (VENV / "bin" / "python").exists():
        require("venv")
        _run(sys.executable, "-m", "venv", "--clear", VENV)
    if not _is_copy(stamp, requirements):
        # Most modules are never imported, and compiling them takes most of the time.
        _pip("install", "--no-compile", "--requirement", requirements)
        shutil.copy(requirements, stamp)


def python_directory(requirements: Path) -> Path:
    """Installs packages that conflict with the virtual environment's. Returns their directory."""
    directory = TARGET / requirements.stem / "site-packages"
    stamp = directory / requirements.name
    if not _is_copy(stamp, requirements):
        shutil.rmtree(directory, ignore_errors=True)
        _pip("install", "--no-compile", "--target", directory, "--requirement", requirements)
        shutil.copy(requirements, stamp)
    return directory


def node_packages(project: Path, name: str) -> Path:
    """Installs the locked packages of an npm project. Returns their node_modules."""
    if not _has_node() and not (conda_program("node", "npm") and _has_node()):
        raise Missing("node")
    prefix = TARGET / name
    stamp, lock = prefix / "installed.json", project / "package-lock.json"
    if not _is_copy(stamp, lock):
        prefix.mkdir(parents=True, exist_ok=True)
        stamp.unlink(missing_ok=True)
        for file in (project / "package.json", lock):
            shutil.copy(file, prefix)
        _run("npm", "ci", "--prefix", prefix, "--loglevel=error", "--no-audit", "--no-fund")
        shutil.copy(lock, stamp)
    return prefix / "node_modules"


def conda_program(name: str, *others: str) -> bool:
    """Installs a program from conda-forge into BIN. Returns False without micromamba."""
    prefix = _conda_environment(CONDA[name])
    if prefix is None:
        return False
    for program in (name, *others):
        _link(prefix / "bin" / program)
    return True


def runtime(name: str) -> Path:
    """Installs one of RUNTIMES, which stays off the PATH. Returns its program."""
    prefix = _conda_environment(RUNTIMES[name])
    if prefix is None:
        raise Missing(name)
    return prefix / "bin" / name.partition("-")[0]


def _conda_environment(packages: Sequence[str]) -> Path | None:
    prefix = BIN.parent / "+".join(packages).replace("=", "-")
    stamp = prefix / "installed"
    if not stamp.exists():
        if not shutil.which("micromamba"):
            return None
        shutil.rmtree(prefix, ignore_errors=True)
        options = ["--yes", "--quiet", "--override-channels", "--channel", "conda-forge"]
        cache = ["--root-prefix", str(BIN.parent / "micromamba")]
        _run("micromamba", "create", *options, *cache, "--prefix", prefix, *packages)
        stamp.touch()
    return prefix


def cargo_tool(name: str) -> None:
    """Takes a cargo subcommand from the PATH, else from conda-forge, else compiles it."""
    found = shutil.which(name)
    if (found and Path(found).parent != BIN) or conda_program(name):
        return
    root = BIN.parent / f"{name}-{CARGO_TOOLS[name]}-compiled"
    if not (root / "bin" / name).exists():
        _run("cargo", "install", "--locked", "--root", root, f"{name}@{CARGO_TOOLS[name]}")
    _link(root / "bin" / name)


def ansible_collection() -> Path:
    """Extracts amazon.aws from Ansible's package, whose hundred collections are slow to install."""
    collections = TARGET / f"ansible-{ANSIBLE}"
    if not collections.exists():
        partial = TARGET / "ansible.part"
        shutil.rmtree(partial, ignore_errors=True)
        _pip("download", "--no-deps", "--dest", partial, f"ansible=={ANSIBLE}")
        [wheel] = partial.glob("*.whl")
        with zipfile.ZipFile(wheel) as package:
            folder = "ansible_collections/amazon/aws/"
            package.extractall(partial, [it for it in package.namelist() if it.startswith(folder)])
        wheel.unlink()
        partial.rename(collections)
    return collections


def _has_node() -> bool:
    if not (shutil.which("node") and shutil.which("npm")):
        return False
    version = subprocess.check_output(["node", "--version"], text=True)
    return int(version.removeprefix("v").split(".")[0]) >= NODE_MIN


def _is_copy(copy: Path, original: Path) -> bool:
    return copy.exists() and copy.read_bytes() == original.read_bytes()


def _link(program: Path) -> None:
    link = BIN / program.name
    if link.resolve() != program.resolve():
        BIN.mkdir(parents=True, exist_ok=True)
        link.unlink(missing_ok=True)
        link.symlink_to(program)


def _pip(command: str, *arguments: str | Path) -> None:
    _run(VENV / "bin" / "pip", command, "--quiet", "--disable-pip-version-check", *arguments)


def _run(*command: str | Path) -> None:
    print("+", *command, flush=True)
    subprocess.run(command, check=True)
