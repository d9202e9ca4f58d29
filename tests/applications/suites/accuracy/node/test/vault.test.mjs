import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { poll } from '../src/kms.mjs';
import * as tenants from '../src/tenants.mjs';
import * as vaults from '../src/vault.mjs';

const newTenant = () => tenants.onboardTenant(randomUUID());
const newVault = () => vaults.createVault(randomUUID());

test('opens a sealed document', async () => {
  const tenant = await newTenant();
  const sealed = await vaults.sealDocument(tenant, 'lease', 'twelve months');
  expect(await vaults.openDocument(tenant, sealed)).toBe('twelve months');
});

test('rejects a renamed document', async () => {
  const tenant = await newTenant();
  const sealed = await vaults.sealDocument(tenant, 'draft', 'terms');
  await expect(vaults.openDocument(tenant, { ...sealed, name: 'final' }))
    .rejects.toMatchObject({ name: 'InvalidCiphertextException' });
});

test('a resumed tenant can read its documents', async () => {
  const tenant = await newTenant();
  const sealed = await vaults.sealDocument(tenant, 'invoice', '120 EUR');
  await tenants.suspendTenant(tenant);
  await tenants.resumeTenant(tenant);
  expect(await vaults.openDocument(tenant, sealed)).toBe('120 EUR');
});

test('reports readers', async () => {
  const tenant = await newTenant();
  const account = tenant.primary.split(':')[4];
  const roles = ['audit', 'export', 'search'].map((name) => `arn:aws:iam::${account}:role/${name}`);
  for (const role of roles) await tenants.addReader(tenant, role);
  let readers;
  await poll(async () => (readers = await tenants.listReaders(tenant)).length >= roles.length);
  expect(readers).toEqual(roles);
});

test('offboards a tenant', async () => {
  const tenant = await newTenant();
  await tenants.offboardTenant(tenant);
  expect(await poll(async () => (await tenants.tenantState(tenant)).endsWith('Deletion'))).toBe(true);
});

test('opens a sealed setting', async () => {
  const vault = await newVault();
  const setting = await vaults.sealSetting(vault, 'webhook', 'example value');
  expect(await vaults.openSetting(vault, setting)).toBe('example value');
});

test('a receipt matches only its document', async () => {
  const vault = await newVault();
  const receipt = await vaults.issueReceipt(vault, 'original');
  expect(await vaults.checkReceipt(vault, 'original', receipt)).toBe(true);
  expect(await vaults.checkReceipt(vault, 'edited', receipt)).toBe(false);
});
