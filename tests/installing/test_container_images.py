"""The images, built from the archive. Their tests are in tests/containers."""

import re
import sys

from install import ROOT
from package_tools import unavailable


def test_the_build_script_can_build_all_images(user):
    if sys.platform != "linux":
        unavailable("needs Linux")
    user.run('tar -xzf "$PACKAGES"/meridian-*.tar.gz')
    options = "--program meridian-*/meridian --archive-only --images --out files"
    said = user.run(f"'{ROOT}/deploy/packages/build' {options}", CONTAINER_ENGINE="echo")
    assert re.findall(r"--target (\S+)", said) == ["meridian", "localstack", "moto", "local-kms"]
