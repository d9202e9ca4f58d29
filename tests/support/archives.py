"""Packs and unpacks the repository's own tar files."""

import lzma
import tarfile


def pack(file, directory, names):
    def anonymous(member):
        # `TarInfo.replace` needs Python 3.11.4.
        member.uid = member.gid = member.mtime = 0
        member.uname = member.gname = ""
        return member

    with tarfile.open(file, "w:xz", preset=9 | lzma.PRESET_EXTREME) as archive:
        for name in names:
            archive.add(directory / name, name, filter=anonymous)


def extract(archive, directory):
    # `extractall` has no argument `filter` before Python 3.11.4, and Debian 12 has 3.11.2.
    archive.extraction_filter = getattr(tarfile, "tar_filter", None)
    archive.extractall(directory)
