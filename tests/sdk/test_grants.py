"""CreateGrant, ListGrants, ListRetirableGrants, RetireGrant, RevokeGrant, and
grant tokens."""

import re

import pytest

from calls import create_key, members, refused
from cluster import ACCOUNT, US

OTHER = "200000000012"
OTHER_ROOT = f"arn:aws:iam::{OTHER}:root"
HEX_64 = re.compile("[0-9a-f]{64}")


@pytest.fixture
def key(kms) -> dict:
    return create_key(kms)


@pytest.fixture
def other(cluster):
    return cluster.kms(US, OTHER)


def test_a_grant_lets_another_account_use_a_key(kms, other, key):
    with refused("AccessDeniedException"):
        other.encrypt(KeyId=key["Arn"], Plaintext=b"x")
    made = kms.create_grant(
        KeyId=key["KeyId"], GranteePrincipal=OTHER_ROOT, Operations=["Encrypt", "Decrypt"]
    )
    assert members(made) == {"GrantId", "GrantToken"}
    assert HEX_64.fullmatch(made["GrantId"])
    blob = other.encrypt(KeyId=key["Arn"], Plaintext=b"x", GrantTokens=[made["GrantToken"]])
    assert other.decrypt(CiphertextBlob=blob["CiphertextBlob"])["Plaintext"] == b"x"
    with refused("AccessDeniedException"):
        other.describe_key(KeyId=key["Arn"])
    assert members(kms.revoke_grant(KeyId=key["KeyId"], GrantId=made["GrantId"])) == set()
    with refused("AccessDeniedException"):
        other.encrypt(KeyId=key["Arn"], Plaintext=b"x")
    with refused("AccessDeniedException"):
        other.encrypt(KeyId=key["Arn"], Plaintext=b"x", GrantTokens=[made["GrantToken"]])
    kms.encrypt(KeyId=key["Arn"], Plaintext=b"x", GrantTokens=[made["GrantToken"]])


@pytest.mark.parametrize(("kind", "more"), [("Subset", {"purpose": "test"}), ("Equals", {})])
def test_an_encryption_context_constraint_has_to_be_met(kms, other, key, kind, more):
    kms.create_grant(
        KeyId=key["KeyId"],
        GranteePrincipal=OTHER_ROOT,
        Operations=["Encrypt"],
        Constraints={f"EncryptionContext{kind}": {"department": "it"}},
    )
    with refused("AccessDeniedException"):
        other.encrypt(KeyId=key["Arn"], Plaintext=b"x")
    for name in ("department", "Department"):
        context = {name: "it", **more}
        other.encrypt(KeyId=key["Arn"], Plaintext=b"x", EncryptionContext=context)
    with refused("AccessDeniedException"):
        other.encrypt(KeyId=key["Arn"], Plaintext=b"x", EncryptionContext={"department": "IT"})


def test_a_name_makes_create_grant_repeatable(kms, key):
    def create(**changes):
        return kms.create_grant(
            **{
                "KeyId": key["KeyId"],
                "GranteePrincipal": OTHER,
                "Operations": ["Encrypt"],
                "Name": "mine",
                **changes,
            }
        )

    first, again, different = create(), create(), create(Operations=["Decrypt", "DescribeKey"])
    assert first["GrantId"] == again["GrantId"] != different["GrantId"]
    assert create(Operations=["DescribeKey", "Decrypt"])["GrantId"] == different["GrantId"]
    assert first["GrantToken"] != again["GrantToken"]
    listed = kms.list_grants(KeyId=key["KeyId"], GrantId=first["GrantId"])
    assert members(listed) == {"Grants", "Truncated"}
    [grant] = listed["Grants"]
    created = grant.pop("CreationDate")
    assert created.microsecond == 0
    assert grant == {
        "KeyId": key["Arn"],
        "GrantId": first["GrantId"],
        "Name": "mine",
        "GranteePrincipal": OTHER_ROOT,
        "IssuingAccount": f"arn:aws:iam::{ACCOUNT}:root",
        "Operations": ["Encrypt"],
    }


def test_grants_are_listed_page_by_page_and_retired(kms, other, key):
    made = [
        kms.create_grant(
            KeyId=key["KeyId"],
            GranteePrincipal=f"arn:aws:iam::{ACCOUNT}:role/R",
            RetiringPrincipal=OTHER_ROOT,
            Operations=["DescribeKey"],
        )
        for _ in range(3)
    ]
    pages = kms.get_paginator("list_grants").paginate(
        KeyId=key["KeyId"], PaginationConfig={"PageSize": 2}
    )
    ids = [grant["GrantId"] for page in pages for grant in page["Grants"]]
    assert ids == sorted(grant["GrantId"] for grant in made)
    assert len(kms.list_grants(KeyId=key["KeyId"], Limit=1000)["Grants"]) == 3
    retirable = other.list_retirable_grants(RetiringPrincipal=OTHER_ROOT)["Grants"]
    assert {grant["GrantId"] for grant in retirable} >= set(ids)
    with refused("DryRunOperationException"):
        other.retire_grant(GrantToken=made[0]["GrantToken"], DryRun=True)
    assert members(other.retire_grant(GrantToken=made[0]["GrantToken"])) == set()
    with refused("NotFoundException", f"Invalid arn {key['KeyId']}"):
        kms.retire_grant(KeyId=key["KeyId"], GrantId=made[1]["GrantId"])
    other.retire_grant(KeyId=key["Arn"], GrantId=made[1]["GrantId"])
    kms.retire_grant(GrantToken=made[2]["GrantToken"])
    assert kms.list_grants(KeyId=key["KeyId"])["Grants"] == []
    with refused("NotFoundException", f"Grant ID {made[0]['GrantId']} not found"):
        kms.revoke_grant(KeyId=key["KeyId"], GrantId=made[0]["GrantId"])
    with refused("AccessDeniedException"):
        kms.retire_grant(KeyId=key["Arn"], GrantId=made[0]["GrantId"])


def test_grants_are_listed_for_a_principal_only(kms):
    arn = f"arn:aws:iam::{ACCOUNT}:nonsense"
    with refused("InvalidArnException", f"ARN is not valid: {arn}"):
        kms.list_retirable_grants(RetiringPrincipal=arn)
    unknown = "AROAEXAMPLE:session"
    with refused("NotFoundException", f"Retiring principal {unknown} could not be found"):
        kms.list_retirable_grants(RetiringPrincipal=unknown)


def test_what_is_no_grant_id_is_refused(kms, key):
    for end in (kms.retire_grant, kms.revoke_grant):
        with refused("InvalidGrantIdException"):
            end(KeyId=key["Arn"], GrantId="no-grant-id")


def test_what_a_grant_cannot_be_is_refused(kms, key):
    def create(**changes):
        given = {"KeyId": key["KeyId"], "GranteePrincipal": OTHER, "Operations": ["Encrypt"]}
        return lambda: kms.create_grant(**{**given, **changes})

    arn = "arn:aws:s3:::bucket"
    for call, code, text in (
        (
            create(GranteePrincipal=arn),
            "InvalidArnException",
            f"ARN does not refer to a valid principal: {arn}",
        ),
        (
            create(GranteePrincipal="bob"),
            "InvalidArnException",
            "GranteePrincipal does not refer to a valid principal.",
        ),
        (create(Operations=["Sign"]), "ValidationException", None),
        (
            create(DryRun=True),
            "DryRunOperationException",
            "The request would have succeeded, but the DryRun option is set.",
        ),
    ):
        with refused(code, text):
            call()
    mac = create_key(kms, KeySpec="HMAC_256", KeyUsage="GENERATE_VERIFY_MAC")
    unfit = (
        "Operations [Encrypt] are not supported when creating a grant for a symmetric KMS key "
        "with key usage GENERATE_VERIFY_MAC. Valid operations are [CreateGrant, RetireGrant, "
        "DescribeKey, GenerateMac, VerifyMac]"
    )
    with refused("ValidationException", unfit):
        create(KeyId=mac["KeyId"])()


def test_operations_are_listed_in_a_fixed_order(kms):
    key_id = create_key(kms)["KeyId"]
    operations = ["Decrypt", "Encrypt", "DescribeKey"]
    kms.create_grant(KeyId=key_id, GranteePrincipal=OTHER, Operations=operations[::-1])
    assert kms.list_grants(KeyId=key_id)["Grants"][0]["Operations"] == operations


def test_an_invalid_token_neither_allows_nor_hides_a_valid_one(links):
    owner, grantee = links.kms("us-east-1"), links.kms("us-east-1", "200000004914")
    arn = create_key(owner)["Arn"]
    links.command("chaos", "stale", "us-east-1", "5m", "--part", "grants")
    with refused("AccessDeniedException"):
        grantee.encrypt(KeyId=arn, Plaintext=b"x", GrantTokens=["grant"])
    grant = owner.create_grant(KeyId=arn, GranteePrincipal="200000004914", Operations=["Encrypt"])
    grantee.encrypt(KeyId=arn, Plaintext=b"x", GrantTokens=["grant", grant["GrantToken"]])
