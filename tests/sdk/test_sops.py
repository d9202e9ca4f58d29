"""sops, unmodified: a file whose data key is encrypted under a key of Meridian."""

import pytest

from cluster import EU, US
from key_set import KeySet
from programs import environment, output

pytestmark = pytest.mark.slow


def test_a_file_is_read_in_every_region_after_a_rotation(cluster, tmp_path):
    keys = KeySet(cluster, US, EU)
    file = tmp_path / "secrets.yaml"

    def sops(*arguments: str) -> str:
        return output(["sops", *arguments, str(file)], env=environment(cluster))

    file.write_text("password: open sesame\n")
    sops("encrypt", "--in-place", "--kms", keys.arn(US))
    before = file.read_text()
    assert "sesame" not in before

    keys.rotate_to_new_material()
    sops("rotate", "--in-place")
    after = file.read_text()
    for encrypted in (before, after):
        for region in (US, EU):
            # sops asks the region that the file names.
            file.write_text(encrypted.replace(keys.arn(US), keys.arn(region)))
            assert sops("decrypt") == "password: open sesame\n"
