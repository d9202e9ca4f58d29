"""The archives that `freeze` writes."""

import tarfile

from archives import extract, pack


def test_an_archive_has_the_contents_but_no_owner_or_time(tmp_path, monkeypatch):
    # As on Debian 12, whichever Python runs this test.
    monkeypatch.delattr(tarfile.TarInfo, "replace", raising=False)
    (tmp_path / "data").mkdir()
    (tmp_path / "data/log").write_text("entry")
    pack(tmp_path / "fixture.tar.xz", tmp_path, ["data"])
    monkeypatch.undo()

    with tarfile.open(tmp_path / "fixture.tar.xz") as archive:
        metadata = {(it.uid, it.gid, it.uname, it.gname, it.mtime) for it in archive}
        extract(archive, tmp_path / "unpacked")
    assert metadata == {(0, 0, "", "", 0)}
    assert (tmp_path / "unpacked/data/log").read_text() == "entry"
