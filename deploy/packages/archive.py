"""The archive: the program, the licences and shell completions."""

from __future__ import annotations

import shutil
import tarfile
from pathlib import Path

from platforms import Platform
from project import ROOT, output

# The file names under which the shells look for completions.
COMPLETIONS = {
    "bash": "meridian.bash",
    "zsh": "_meridian",
    "fish": "meridian.fish",
    "powershell": "_meridian.ps1",
    "elvish": "meridian.elv",
}


def build_archive(binary: Path, notices: Path, platform: Platform, work: Path) -> Path:
    """Its name has no version, so that one URL can always name the latest release."""
    folder = work / f"meridian-{platform.target}"
    (folder / "completions").mkdir(parents=True)
    for file in (binary, notices, ROOT / "LICENSE"):
        shutil.copy(file, folder)
    for shell, name in COMPLETIONS.items():
        (folder / "completions" / name).write_text(output(binary, "completions", shell))
    archive = work / f"{folder.name}.tar.gz"
    with tarfile.open(archive, "w:gz", compresslevel=6) as tar:
        tar.add(folder, folder.name, filter=_without_local_owner)
    return archive


def _without_local_owner(member: tarfile.TarInfo) -> tarfile.TarInfo:
    member.uid = member.gid = 0
    member.uname = member.gname = ""
    member.mode = 0o755 if member.mode & 0o100 else 0o644
    return member
