"""Unpacks the repository's own tar files."""

import tarfile


def extract(archive, directory):
    # `extractall` has no argument `filter` before Python 3.11.4, and Debian 12 has 3.11.2.
    archive.extraction_filter = getattr(tarfile, "tar_filter", None)
    archive.extractall(directory)
