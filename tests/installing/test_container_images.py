"""The images, built from the archive. Their tests are in tests/containers."""

import os
import re
import sys

from install import ROOT
from package_tools import container_tools, unavailable


def test_the_images_and_the_testcontainers_recipes(user, packages):
    if sys.platform != "linux" or os.geteuid() != 0:
        unavailable("needs root on Linux, for podman in namespaces of its own")
    container_tools()
    [archive] = packages.glob("meridian-*.tar.gz")
    command = f"'{ROOT}/tests/containers/run' -k 'test_images or test_recipes or test_kubernetes'"
    print(user.run(command, MERIDIAN_ARCHIVE=str(archive)))


def test_the_build_script_can_build_all_images(user):
    if sys.platform != "linux":
        unavailable("needs Linux")
    user.run('tar -xzf "$PACKAGES"/meridian-*.tar.gz')
    options = "--program meridian-*/meridian --archive-only --images --out files"
    said = user.run(f"'{ROOT}/deploy/packages/build' {options}", CONTAINER_ENGINE="echo")
    assert re.findall(r"--target (\S+)", said) == ["meridian", "localstack", "moto", "local-kms"]
