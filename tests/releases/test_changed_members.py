"""A region keeps the members that a release's `meridian member` gave it."""

import json

import pytest

from frozen import PROGRAM, check_reads, differences, releases_with, unpack
from member_changes import change_members, voters
from processes import EU, US, nodes, wait_for
from workload import Workload

pytestmark = pytest.mark.parametrize("release", releases_with("members"))


@pytest.fixture
def expected(release, tmp_path):
    return json.loads((unpack(release, "members", tmp_path) / "expected.json").read_text())


def test_the_members_come_from_the_data_and_can_change_again(expected, tmp_path):
    with nodes(PROGRAM, tmp_path) as cluster:
        assert voters(cluster) == expected["voters"] == [f"{EU}/1", f"{US}/2", f"{US}/3", f"{US}/4"]
        check_reads(cluster, expected["reads"])
        wait_for(lambda: cluster.command("member", "remove", f"{US}/2"))
        Workload(cluster).imported("after the upgrade", EU)
        assert voters(cluster) == [f"{EU}/1", f"{US}/3", f"{US}/4"]


@pytest.mark.slow
def test_the_member_commands_keep_their_json(expected, tmp_path_factory):
    changed = change_members(PROGRAM, tmp_path_factory.mktemp("members"))
    assert differences(expected["printed"], changed["printed"]) == []
