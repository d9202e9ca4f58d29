"""The failures that a hunt injects stay out of GitHub's job summary and annotations."""

from pathlib import Path

from cluster import binary
from hunting import Project

# Test runners print annotations only if GITHUB_ACTIONS is set.
SCRIPT = """set -e
echo report >> "$GITHUB_STEP_SUMMARY"
echo "${GITHUB_ACTIONS-unset}" > seen
"""


def test_only_the_runs_of_a_hunt_do_not_report(tmp_path: Path) -> None:
    summary, seen = tmp_path / "summary", tmp_path / "seen"
    variables = {"GITHUB_ACTIONS": "true", "GITHUB_STEP_SUMMARY": str(summary)}
    project = Project.of_files(tmp_path, {"summary": ""}, **variables)

    project.hunt("--", "sh", "-c", SCRIPT, code=None)
    assert (summary.read_text(), seen.read_text()) == ("", "unset\n")

    project.run([binary(), "test", "--", "sh", "-c", SCRIPT], None)
    assert (summary.read_text(), seen.read_text()) == ("report\n", "true\n")
