"""Users' text stays text in terminals, repeat lines and reports."""

import json
import os
import re
import resource
import signal
import subprocess
import sys
from xml.etree import ElementTree

from calls import eventually
from cluster import Cluster, binary, started
from harness import CLIENT, meridian_test
from hunting import Project

TITLE = "\x1b]0;title\x07\x1b[8m\x9b"
SHOWN = r"\u001b]0;title\u0007\u001b[8m\u009b"
OWN_STYLES = re.compile(r"\x1b\[(0|1|2|31|32)m")


def on_a_terminal(*arguments):
    """What a command prints with colours on, without its own styles."""
    variables = {k: v for k, v in os.environ.items() if k != "NO_COLOR"} | {"CLICOLOR_FORCE": "1"}
    finished = subprocess.run(
        [binary(), *arguments], env=variables, capture_output=True, text=True, timeout=60
    )
    printed = OWN_STYLES.sub("", finished.stdout + finished.stderr)
    assert not re.search(r"[\x00-\x09\x0b-\x1f\x7f-\x9f]", printed), repr(printed)
    return printed


def test_a_scenario_cannot_control_the_terminal_or_break_junit(tmp_path):
    step = {"step": f"a{TITLE}", "say": f"b{TITLE}", "region": "us-east-1"}
    step["call"] = {"describe": {"key": "k"}}
    scenario = {"version": 1, "name": "n", "about": f"c{TITLE}", "timeline": [step]}
    scenario["keys"] = [{"name": "k", "origin": "generated", "region": "us-east-1"}]
    file = tmp_path / "scenario.yaml"
    file.write_text(json.dumps(scenario))
    printed = on_a_terminal("scenario", "run", file, "--simulate", "--report", tmp_path)
    assert f"b{SHOWN}" in printed
    assert f"c{SHOWN}" in printed
    names = [it.get("name") for it in ElementTree.parse(tmp_path / "junit.xml").iter("testcase")]
    assert any("a\ufffd]0;title" in it for it in names), names


def test_an_error_shows_control_characters_as_text(tmp_path):
    assert SHOWN in on_a_terminal("judge", tmp_path / TITLE)
    assert SHOWN in on_a_terminal("hunt", "--only", TITLE, "--", "true")
    assert SHOWN in on_a_terminal(TITLE)


def test_the_repeat_line_and_the_summary_keep_every_word(tmp_path):
    words = ["`echo x`", "a\\b", "", "#x", "~", "{a,b}", "a` <b>b</b>", "one\n# two", TITLE]
    record = "import json, sys; print(json.dumps(sys.argv[1:]))"
    summary = tmp_path / "summary.md"
    command = ("--", sys.executable, "-c", record, *words)
    first = meridian_test("--allow-no-calls", "--summary", summary, *command)
    assert json.loads(first.stdout) == words
    assert re.match(r"### `` .* ``[^`\n]*\n\n\| Profile", summary.read_text())
    line = first.stderr.partition("again: ")[2]
    assert json.loads(Project(tmp_path, {}).run(line, 0, shell=True).stdout) == words


def test_the_advice_of_a_fault_ends_it(tmp_path):
    with started(Cluster(tmp_path, ("us-east-1",), 1)) as cluster:
        fault = {"id": f"-a $(echo x){TITLE}", "region": "us-east-1", "slow_disk": {"by_ms": 1}}
        at = ("--endpoint", cluster.endpoint)
        line = on_a_terminal("chaos", "add", json.dumps(fault), *at).partition("to end it: ")[2]
        assert SHOWN in on_a_terminal("chaos", "list", *at)
        Project(tmp_path, {"MERIDIAN_ENDPOINT": cluster.endpoint}).run(line, 0, shell=True)
        assert "no fault is active" in cluster.command("chaos", "list")


NOISY = """
print("x" * 5_000_000)
if "KeyMetadata" not in kms("CreateKey"):
    raise SystemExit("\\x1b[31mError\\x1b[0m: <b>\\uffff")
"""


def test_a_hunt_writes_readable_files_whatever_the_command_prints(tmp_path):
    temporary = tmp_path / "a b:c"
    temporary.mkdir()
    project = Project.of_files(tmp_path, {"app.py": CLIENT + NOISY}, TMPDIR=str(temporary))
    command = ("--", sys.executable, "app.py", TITLE)
    outputs = ("--fail-on", "warning", "--junit", "hunt.xml")
    hunt = project.hunt("--only", "refused-calls", *outputs, *command, code=1)
    failures = ElementTree.parse(tmp_path / "hunt.xml").iter("failure")
    assert any("Error: <b>\ufffd" in it.get("message") for it in failures)
    log = (tmp_path / [*hunt["findings"], *hunt["warnings"]][0]["output"]).read_text()
    assert log.startswith("[meridian: the first ")
    assert len(log) < 4_200_000


def test_run_passes_a_hangup_on_and_init_scripts_keep_the_limits(tmp_path):
    limit, ready = tmp_path / "limit", tmp_path / "ready"
    (tmp_path / "init.sh").write_text(f"ulimit -n > {limit}\n")
    files = resource.getrlimit(resource.RLIMIT_NOFILE)
    cluster = Cluster(tmp_path, ("us-east-1",), 1, flags=("--init", "init.sh"))
    # Python handles a signal that arrives just before a sleep only after it, so each one is short.
    script = (
        "import signal, sys, time; signal.signal(signal.SIGHUP, lambda *_: sys.exit(7)); "
        "open(sys.argv[1], 'w'); [time.sleep(0.1) for _ in range(600)]"
    )
    resource.setrlimit(resource.RLIMIT_NOFILE, (512, files[1]))
    try:
        with started(cluster):
            assert limit.read_text() == "512\n"
            command = ["run", "--endpoint", cluster.endpoint, "--", sys.executable, "-c", script]
            with subprocess.Popen([binary(), *command, ready]) as running:
                eventually(ready.exists, True)
                running.send_signal(signal.SIGHUP)
                assert running.wait(30) == 7
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, files)
