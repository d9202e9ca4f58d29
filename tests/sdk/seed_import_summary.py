"""Runs `meridian seed import`, and reads its summary."""

import re
from pathlib import Path
from subprocess import CompletedProcess

from node_processes import meridian
from seed_import_inputs import MATERIAL

ALL_CLEAR = "Nothing in the input would break a failover."


def run_import(directory: Path, *texts: str) -> CompletedProcess[str]:
    files = [directory / f"{number}.json" for number in range(len(texts))]
    for file, text in zip(files, texts, strict=True):
        file.write_text(text, encoding="utf-8")
    finished = meridian("seed", "import", *files)
    assert MATERIAL[:6] not in finished.stdout + finished.stderr
    # Progress appears only if the import takes a few seconds.
    finished.stderr = re.sub(r"(?m)^importing the keys \(.*\)\n", "", finished.stderr)
    return finished


def imported(directory: Path, *texts: str) -> str:
    """Writes seed.yaml, and returns the summary."""
    finished = run_import(directory, *texts)
    summary = finished.stderr
    assert finished.returncode == 0, summary
    assert (ALL_CLEAR in summary) == (risks(summary) + gaps(summary) == []), summary
    (directory / "seed.yaml").write_text(finished.stdout, encoding="utf-8")
    return summary


def risks(summary: str) -> list[str]:
    section = summary.partition("What would break")[2].partition("not checked:")[0]
    lines = re.findall(r"^    (.*)", section, re.M)
    return [re.sub(r"material [0-9a-f]{12}", "material ID", it) for it in lines]


def gaps(summary: str) -> list[str]:
    return re.findall(r"^  - (.*)\n    fix: \w", summary, re.M)


def assert_parts(lines: list[str], *parts: str) -> None:
    """There is one line for each part, which contains it."""
    assert len(lines) == len(parts), lines
    for line, part in zip(lines, parts, strict=True):
        assert part in line
