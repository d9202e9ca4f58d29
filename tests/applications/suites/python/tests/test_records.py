def test_a_record_opens_again(records, case):
    record = f"record {case}".encode()
    assert records.open(records.seal(record)) == record


def test_records_have_their_own_data_keys(records, case):
    sealed = [records.seal(bytes(case + 1)) for _ in range(3)]
    assert len({it.data_key for it in sealed}) == 3
    assert [records.open(it) for it in sealed] == [bytes(case + 1)] * 3


def test_a_large_record_opens_again(records, case):
    record = bytes(range(256)) * (case % 10 + 1)
    assert records.open(records.seal(record)) == record


def test_a_record_is_sealed_after_a_health_check(regions, records, case):
    regions.check_health()
    assert records.open(records.seal(b"%d" % case)) == b"%d" % case
