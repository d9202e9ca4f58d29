import os

import app

IMPORTED, GENERATED = os.environ["MERIDIAN_KEY_IMPORTED"], os.environ["MERIDIAN_KEY_GENERATED"]
MATERIAL = bytes([1] * 32)


def test_pages():
    assert "alias/imported" in app.alias_names()


def test_scan():
    assert len(app.key_states()) == 2


def test_closed():
    app.encrypt_despite_errors(GENERATED)


def test_silence():
    app.encrypt_despite_closed_connections(GENERATED)


def test_refusals():
    assert app.token()[1] is None
    assert not app.exists("alias/none")


def test_grant():
    app.share(GENERATED)


def test_alias():
    assert app.decrypt("alias/generated", app.us.encrypt(KeyId=GENERATED, Plaintext=b"1")) == b"1"


def test_primary():
    app.enable_rotation(GENERATED)


def test_imports():
    app.import_everywhere(IMPORTED)


def test_expiry():
    app.set_expiry(IMPORTED, MATERIAL)
    app.probe_replica(IMPORTED)


def test_token():
    importer = app.Importer(IMPORTED)
    importer.restore(MATERIAL)


def test_session():
    session = app.Session()
    session.random()


def test_quota():
    app.create_keys(12)


def test_new_key():
    app.create_rotating_key()


def test_fallback():
    app.us.create_alias(AliasName="alias/only-here", TargetKeyId=GENERATED)
    app.encrypt_anywhere("alias/only-here", GENERATED)


def test_patient_fallback():
    app.us.create_alias(AliasName="alias/only-there", TargetKeyId=GENERATED)
    app.encrypt_patiently("alias/only-there", GENERATED)


def test_older_material():
    app.create_and_rotate()


def test_old_ciphertext():
    app.rotate_and_encrypt(GENERATED)


def test_mac():
    key = app.us.create_key(KeySpec="HMAC_256", KeyUsage="GENERATE_VERIFY_MAC")["KeyMetadata"]
    app.us.create_alias(AliasName="alias/mac", TargetKeyId=key["KeyId"])
    made = app.mac("alias/mac")
    app.verify("alias/mac", made)


def test_own_primary():
    key = app.us.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
    app.replicate(key)
    app.enable_rotation(key)


def test_pause():
    app.random_at_any_cost()


def test_cause():
    app.salt()
