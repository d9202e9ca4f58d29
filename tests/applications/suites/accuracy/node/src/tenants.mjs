import { STANDBY, kms, regionOf, retry } from './kms.mjs';
import { createKey, describeKey, replicateKey, retireKey, waitForState } from './keys.mjs';

export async function onboardTenant(id) {
  const primary = await createKey(`tenant ${id}`, { MultiRegion: true });
  return { id, primary, replica: await replicateKey(primary, STANDBY) };
}

export async function suspendTenant(tenant) {
  for (const KeyId of [tenant.primary, tenant.replica]) {
    await retry(() => kms(regionOf(KeyId)).disableKey({ KeyId }));
  }
}

export async function resumeTenant(tenant) {
  for (const KeyId of [tenant.primary, tenant.replica]) {
    if ((await describeKey(KeyId)).Enabled) continue;
    await retry(() => kms(regionOf(KeyId)).enableKey({ KeyId }));
    await waitForState(KeyId, 'Enabled');
  }
}

/** Lets a role decrypt the tenant's documents in the home Region. */
export async function addReader(tenant, roleArn) {
  const { GrantId, GrantToken } = await retry(() => kms().createGrant({
    KeyId: tenant.primary,
    Name: 'vault-reader',
    GranteePrincipal: roleArn,
    Operations: ['Decrypt'],
    Constraints: { EncryptionContextSubset: { tenant: tenant.id } },
  }));
  return { id: GrantId, token: GrantToken };
}

/** The roles on the tenant's access report. Recent changes can take minutes to appear. */
export async function listReaders(tenant) {
  const { Grants: grants } = await retry(() => kms().listGrants({ KeyId: tenant.primary, Limit: 100 }));
  return grants.filter((g) => g.Name === 'vault-reader').map((g) => g.GranteePrincipal).sort();
}

export async function tenantState(tenant) {
  return (await describeKey(tenant.primary)).KeyState;
}

export async function offboardTenant(tenant) {
  await retireKey(tenant.replica);
  await retireKey(tenant.primary);
}
