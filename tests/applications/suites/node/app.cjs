// An application with one mistake: `addTenant` uses an alias right after creating it.
const { randomUUID } = require("node:crypto");
const kms = require("@aws-sdk/client-kms");

const client = new kms.KMSClient({ region: "us-east-1" });

async function createKey() {
  const { KeyMetadata } = await client.send(new kms.CreateKeyCommand({}));
  return KeyMetadata.KeyId;
}

function deleteKey(KeyId) {
  return client.send(new kms.ScheduleKeyDeletionCommand({ KeyId, PendingWindowInDays: 7 }));
}

function describeKey(KeyId) {
  return client.send(new kms.DescribeKeyCommand({ KeyId })).then((it) => it.KeyMetadata);
}

async function encrypt(KeyId, text) {
  const sealed = await client.send(new kms.EncryptCommand({ KeyId, Plaintext: Buffer.from(text) }));
  return sealed.CiphertextBlob;
}

async function decrypt(CiphertextBlob) {
  const { Plaintext } = await client.send(new kms.DecryptCommand({ CiphertextBlob }));
  return Buffer.from(Plaintext).toString();
}

async function addTenant(TargetKeyId, secret) {
  const AliasName = `alias/tenant-${randomUUID()}`;
  await client.send(new kms.CreateAliasCommand({ AliasName, TargetKeyId }));
  try {
    return await encrypt(AliasName, secret);
  } catch (cause) {
    throw new Error("cannot store the tenant's secret", { cause });
  }
}

module.exports = { addTenant, createKey, decrypt, deleteKey, describeKey, encrypt };
