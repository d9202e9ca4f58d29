def test_a_tenant_is_found_by_its_name(tenants, name, case):
    key = tenants.create(f"{name}-{case}")
    assert tenants.key_of(f"{name}-{case}") == key


def test_tenants_have_different_keys(tenants, name, case):
    assert tenants.create(f"{name}-{case}-a") != tenants.create(f"{name}-{case}-b")


def test_a_tenant_gets_a_replica(tenants, name, case):
    assert tenants.replicate(tenants.create(f"{name}-{case}")) == "Enabled"
