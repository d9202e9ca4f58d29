"""THIRD-PARTY-NOTICES: its contents, the packages that have it, and what fails its generation."""

import email
import re
import subprocess
import sys
import tarfile
import zipfile

import pytest

from install import ROOT
from newcomer import VERSION

NAME = "THIRD-PARTY-NOTICES"
MIT = "Permission is hereby granted, free of charge"
APACHE = "TERMS AND CONDITIONS FOR USE, REPRODUCTION, AND DISTRIBUTION"


def from_archive(packages, name):
    [archive] = packages.glob("meridian-*.tar.gz")
    with tarfile.open(archive) as files:
        return files.extractfile(f"{archive.name.removesuffix('.tar.gz')}/{name}").read()


@pytest.fixture(scope="module")
def sections(packages):
    """Each section by title, with the texts that it refers to."""
    _, *parts = from_archive(packages, NAME).decode().split(f"\n\n{'#' * 80}\n")
    raw = {title: body for title, _, body in (it.partition("\n") for it in parts)}
    return {k: re.sub(r"see (Text \d+)", lambda it: raw[it[1]], v) for k, v in raw.items()}


def test_every_package_with_the_program_has_the_same_notices(packages):
    notices = from_archive(packages, NAME)
    [wheel], [npm] = packages.glob("*.whl"), packages.glob("meridian-kms-*-*-*.tgz")
    with tarfile.open(npm) as files:
        assert files.extractfile(f"package/{NAME}").read() == notices
    with zipfile.ZipFile(wheel) as files:
        info = f"meridian_kms-{VERSION}.dist-info"
        assert files.read(f"{info}/licenses/{NAME}") == notices
        metadata = email.message_from_bytes(files.read(f"{info}/METADATA"))
        assert metadata.get_all("License-File") == ["LICENSE", NAME]


def test_every_crate_that_the_program_names_in_a_panic_location_is_listed(packages, sections):
    location = rb"/registry/src/[^/]+/([\w-]+?)-(\d+\.\d+\.\d+[^/]*)/"
    found = re.findall(location, from_archive(packages, "meridian"))
    crates = {b" ".join(it).decode() for it in found}
    assert len(crates) > 50
    assert crates - set(sections) == set()


@pytest.mark.parametrize(
    ("component", "phrases"),
    [
        ("tokio", ["Tokio Contributors", MIT]),
        ("ed25519-dalek", ["Redistributions in binary form must reproduce"]),
        ("aws-lc-sys", ["OpenSSL", "s2n-bignum", "third_party/fiat/LICENSE"]),
        ("imbl", ["Mozilla Public License", "Source code: https://github.com/jneem/imbl"]),
        ("openraft", ["Databend Authors", APACHE]),
        ("The Rust standard library", ["The Rust Project Developers", "UNICODE LICENSE", MIT]),
        ("AWS managed policies", ["moto", "Copyright", APACHE]),
    ],
)
def test_a_component_has_its_notices(sections, component, phrases):
    [text] = [v for k, v in sections.items() if re.fullmatch(rf"{component}( \d\S+)?", k)]
    assert [it for it in phrases if it not in text] == []


@pytest.mark.parametrize(
    ("licence", "files", "expected"),
    [
        ("MIT", {}, "library 1.0.0 has no licence text"),
        ("MIT", {"LICENSE": "MIT", "NOTICE": "Copyright"}, "library 1.0.0 has no licence text"),
        ("MPL-2.0", {"LICENSE": MIT}, "library 1.0.0 names no repository"),
        ("MIT", {"COPYING": MIT, "src/NOTICE.md": "", "README": ""}, "[COPYING src/NOTICE.md]"),
    ],
)
def test_a_new_dependency_needs_a_licence_text(tmp_path, newcomer, licence, files, expected):
    dependency = '[dependencies]\nlibrary.path = "../library"'
    for name, rest in {"library": f'license = "{licence}"', "program": dependency}.items():
        (tmp_path / name / "src").mkdir(parents=True)
        (tmp_path / name / "src/lib.rs").touch()
        manifest = f'[package]\nname = "{name}"\nversion = "1.0.0"\nedition = "2021"\n{rest}\n'
        (tmp_path / name / "Cargo.toml").write_text(manifest)
    for name, text in files.items():
        (tmp_path / "library" / name).write_text(text)
    newcomer.run("cd program && cargo generate-lockfile --offline")
    script = (
        "from crate_licences import linked_crates\n"
        f"[it] = linked_crates('program', 'x86_64-unknown-linux-gnu', '{tmp_path}/program')\n"
        "print('[' + ' '.join(it.files) + ']')"
    )
    finished = subprocess.run(
        [sys.executable, "-c", script], cwd=ROOT / "deploy/packages", capture_output=True, text=True
    )
    assert expected in (finished.stderr if finished.returncode else finished.stdout)
