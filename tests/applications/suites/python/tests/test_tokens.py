def test_a_token_names_its_subject(tokens, case):
    assert tokens.subject_of(tokens.issue(f"user {case}")) == f"user {case}"


def test_tokens_of_one_subject_differ(tokens, case):
    first, second = tokens.issue(f"user {case}"), tokens.issue(f"user {case}")
    assert first != second
    assert tokens.subject_of(first) == tokens.subject_of(second) == f"user {case}"


def test_a_forged_token_has_no_subject(tokens, case):
    token = tokens.issue(f"user {case}")
    assert tokens.subject_of(token[:-1] + bytes([token[-1] ^ 1])) is None
