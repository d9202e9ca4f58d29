"""Finds the third-party crates that a program links, and their licence files."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from project import ROOT, BuildError, output

APACHE = ROOT / "LICENSE"
COPIES = Path(__file__).with_name("licences")
# Crates that are published without a licence file, by name and declared licence. The copies are
# from their repositories or source headers. Where there is a choice, Meridian takes Apache-2.0.
MISSING_FILES = {
    ("base64-simd", "MIT"): [COPIES / "simd.txt"],
    ("fxhash", "Apache-2.0/MIT"): [COPIES / "fxhash.txt", APACHE],
    ("openraft", "MIT OR Apache-2.0"): [APACHE],
    ("openraft-rt", "MIT OR Apache-2.0"): [APACHE],
    ("openraft-rt-tokio", "MIT OR Apache-2.0"): [APACHE],
    ("tonic-prost", "MIT"): [COPIES / "tonic.txt"],
    ("vsimd", "MIT"): [COPIES / "simd.txt"],
}
# Matches at any depth, since bundled code such as AWS-LC has licence files of its own.
NOTICE_PATH = re.compile(r"(^|/)\.?((un)?licen[cs]es?|copying|copyright|notices?)([-_./]|$)", re.I)
# Tells a licence text from a file that only names a licence.
GRANT = re.compile(r"hereby\s+grant|permission\s+is\s+granted|redistribution\s+and\s+use", re.I)


@dataclass(frozen=True)
class Crate:
    name: str
    version: str
    licence: str
    authors: list[str]
    repository: str | None
    # The texts, by file name.
    files: dict[str, str]


def linked_crates(package: str, target: str, workspace: Path = ROOT) -> list[Crate]:
    """Those in Cargo.lock, without the workspace's own and those that only build or test it."""
    # `cargo metadata` resolves the features of the whole workspace, so it would list too many.
    options = ["--package", package, "--target", target, "--edges=normal,no-proc-macro"]
    tree = output("cargo", "tree", "--locked", "--prefix=none", *options, cwd=workspace)
    linked = {tuple(line.split()[:2]) for line in tree.splitlines()}
    options = ["--format-version=1", "--filter-platform", target]
    metadata = json.loads(output("cargo", "metadata", "--locked", *options, cwd=workspace))
    packages = {(it["name"], f"v{it['version']}"): it for it in metadata["packages"]}
    found = [packages[name, version] for name, version in sorted(linked)]
    return [_crate(it) for it in found if it["id"] not in metadata["workspace_members"]]


def _crate(package: dict[str, Any]) -> Crate:
    name, version, licence = package["name"], package["version"], package["license"] or "see below"
    folder = Path(package["manifest_path"]).parent
    names = sorted(it.relative_to(folder).as_posix() for it in folder.rglob("*") if it.is_file())
    paths = {it: folder / it for it in names if NOTICE_PATH.search(it) and not it.endswith(".rs")}
    if declared := package["license_file"]:
        paths[declared] = folder / declared
    paths = {it.name: it for it in MISSING_FILES.get((name, licence), [])} | paths
    files = {it: path.read_text("utf-8", errors="replace") for it, path in paths.items()}
    if not any(GRANT.search(it) for it in files.values()):
        raise BuildError(
            f"{name} {version} has no licence text: copy it from the crate's repository into "
            f"{COPIES}, and add it to MISSING_FILES in {Path(__file__).name}"
        )
    if "MPL-" in licence and not package["repository"]:
        raise BuildError(f"{name} {version} names no repository, but {licence} requires its source")
    return Crate(name, version, licence, package["authors"], package["repository"], files)
