"""The npm packages: clients/javascript for all platforms, and one with this platform's program."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Any

from platforms import PLATFORMS, Platform
from project import ROOT, VERSION, BuildError, output

SOURCE = ROOT / "clients/javascript"


def build_npm_packages(
    binary: Path, notices: Path, platform: Platform, work: Path, for_registry: bool
) -> list[Path]:
    manifest = json.loads((SOURCE / "package.json").read_text())
    if manifest["version"] != VERSION:
        raise BuildError(f"{SOURCE / 'package.json'} must have the version {VERSION} of Cargo.toml")

    client = work / "npm-client"
    shutil.copytree(SOURCE, client, ignore=shutil.ignore_patterns("node_modules"))
    # npm looks these names up in its registry, even when it installs files. Until they are ours
    # there, it could install somebody else's packages.
    if for_registry:
        manifest["optionalDependencies"] = {_name(it): VERSION for it in PLATFORMS}

    program = work / "npm-program"
    (program / "bin").mkdir(parents=True)
    shutil.copy(binary, program / "bin")
    shutil.copy(notices, program)
    program_manifest = {
        "name": _name(platform),
        "version": VERSION,
        "description": f"The program of meridian-kms for {platform.target}",
        "license": manifest["license"],
        "os": [platform.system],
        "cpu": [platform.node_arch],
        **({"libc": ["glibc"]} if platform.system == "linux" else {}),
        # Yarn keeps other packages in zip files, from which no program can start.
        "preferUnplugged": True,
    }
    return [_pack(client, manifest), _pack(program, program_manifest)]


def _name(platform: Platform) -> str:
    return f"meridian-kms-{platform.system}-{platform.node_arch}"


def _pack(folder: Path, manifest: dict[str, Any]) -> Path:
    (folder / "package.json").write_text(json.dumps(manifest, indent=2) + "\n")
    shutil.copy(ROOT / "LICENSE", folder)
    output("npm", "pack", "--pack-destination", folder.parent, cwd=folder)
    return folder.parent / f"{manifest['name']}-{VERSION}.tgz"
