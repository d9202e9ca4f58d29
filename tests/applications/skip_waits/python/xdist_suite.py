"""Two workers rotate keys in one cluster, while a third is soon idle."""

from rotation import rotate


def test_first():
    rotate()


def test_second():
    rotate()


def test_without_kms():
    pass
