"""Compiles and inspects the program that goes into every package."""

from __future__ import annotations

import os
import re
import shutil
from pathlib import Path

from platforms import OLDEST_GLIBC, OLDEST_MACOS, Platform, dotted
from project import TARGET, VERSION, BuildError, output, require, run, tools


def compile_binary(platform: Platform) -> Path:
    """Builds the profile `dist` for the oldest supported version of this system."""
    require("cargo", "install Rust, or pass --program")
    options = ["--locked", "--profile", "dist", "--package", "meridian"]
    options += ["--target-dir", str(TARGET)]
    binary = TARGET / platform.target / "dist/meridian"
    if platform.system == "darwin":
        options += ["--target", platform.target]
        run("cargo", "build", *options, MACOSX_DEPLOYMENT_TARGET=dotted(OLDEST_MACOS))
        return binary
    options += ["--target", f"{platform.target}.{dotted(OLDEST_GLIBC)}"]
    run("cargo-zigbuild", "zigbuild", *options, PATH=f"{tools()}{os.pathsep}{os.environ['PATH']}")
    if (needed := needed_glibc(binary)) > OLDEST_GLIBC:
        raise BuildError(
            f"{binary} needs glibc {dotted(needed)} instead of {dotted(OLDEST_GLIBC)}: "
            "does RUSTFLAGS or your cargo configuration choose another linker?"
        )
    return binary


def stripped_copy(binary: Path, work: Path) -> Path:
    """Copies a program of this checkout's version, without its symbols."""
    if not binary.is_file():
        raise BuildError(f"{binary} is not a file")
    require("strip", "install a C compiler with its tools")
    copy = work / "meridian"
    shutil.copyfile(binary, copy)
    copy.chmod(0o755)
    output("strip", copy)
    version = output(copy, "--version").strip()
    if version != f"meridian {VERSION}":
        raise BuildError(f"{binary} is `{version}`, but this checkout is `meridian {VERSION}`")
    return copy


def needed_glibc(binary: Path) -> tuple[int, int]:
    """The oldest glibc on which a program for Linux starts."""
    require("readelf", "install binutils")
    found = re.findall(r"\bGLIBC_(\d+)\.(\d+)", output("readelf", "--version-info", binary))
    return max([OLDEST_GLIBC, *((int(major), int(minor)) for major, minor in found)])
