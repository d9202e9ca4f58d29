import { createCipheriv, createDecipheriv, createHash, randomBytes } from 'node:crypto';
import { HOME, STANDBY, isPropagating, isRetryable, kms, retry } from './kms.mjs';
import { createKey, nameKey } from './keys.mjs';

const MacAlgorithm = 'HMAC_SHA_256';
const digest = (body) => createHash('sha256').update(body).digest();

export async function createVault(name) {
  const settingsAlias = `alias/vault/${name}/settings`;
  await nameKey(settingsAlias, await createKey('settings'));
  const receiptKey = await createKey('receipts', { KeySpec: 'HMAC_256', KeyUsage: 'GENERATE_VERIFY_MAC' });
  return { settingsAlias, receiptKey };
}

function newDataKey(tenant, name) {
  const request = { KeySpec: 'AES_256', EncryptionContext: { tenant: tenant.id, name } };
  return retry(() => kms(HOME).generateDataKey({ ...request, KeyId: tenant.primary }).catch((error) => {
    if (!isRetryable(error)) throw error;
    return kms(STANDBY).generateDataKey({ ...request, KeyId: tenant.replica });
  }));
}

function unwrapDataKey(tenant, { name, wrappedKey }) {
  const request = { CiphertextBlob: wrappedKey, EncryptionContext: { tenant: tenant.id, name } };
  return retry(() => kms(HOME).decrypt({ ...request, KeyId: tenant.primary }).catch((error) => {
    if (!isRetryable(error)) throw error;
    return kms(STANDBY).decrypt({ ...request, KeyId: tenant.primary });
  }));
}

export async function sealDocument(tenant, name, body) {
  const { Plaintext, CiphertextBlob } = await newDataKey(tenant, name);
  const iv = randomBytes(12);
  const cipher = createCipheriv('aes-256-gcm', Plaintext, iv);
  Plaintext.fill(0);
  const data = Buffer.concat([cipher.update(body), cipher.final()]);
  return { name, wrappedKey: CiphertextBlob, iv, data, tag: cipher.getAuthTag() };
}

export async function openDocument(tenant, sealed) {
  const { Plaintext } = await unwrapDataKey(tenant, sealed);
  const decipher = createDecipheriv('aes-256-gcm', Plaintext, sealed.iv, { authTagLength: 16 });
  Plaintext.fill(0);
  decipher.setAuthTag(sealed.tag);
  return Buffer.concat([decipher.update(sealed.data), decipher.final()]).toString();
}

export async function sealSetting(vault, name, value) {
  const { KeyId, CiphertextBlob } = await retry(() => kms().encrypt({
    KeyId: vault.settingsAlias, Plaintext: Buffer.from(value), EncryptionContext: { name },
  }));
  return { name, keyArn: KeyId, blob: CiphertextBlob };
}

export async function openSetting(vault, setting) {
  const { Plaintext } = await retry(() => kms().decrypt({
    KeyId: vault.settingsAlias, CiphertextBlob: setting.blob, EncryptionContext: { name: setting.name },
  }));
  return Buffer.from(Plaintext).toString();
}

export async function issueReceipt(vault, body) {
  const request = { KeyId: vault.receiptKey, MacAlgorithm, Message: digest(body) };
  return (await retry(() => kms().generateMac(request))).Mac;
}

export async function checkReceipt(vault, body, Mac) {
  const request = { KeyId: vault.receiptKey, MacAlgorithm, Message: digest(body), Mac };
  return retry(async () => {
    try {
      return (await kms().verifyMac(request)).MacValid;
    } catch (error) {
      if (error.$metadata?.httpStatusCode === 400 && !isPropagating(error)) return false;
      throw error;
    }
  });
}
