import { randomUUID } from 'node:crypto';
import { inRegion, isThrottled, isTransient, kms, listAll, poll, regionOf, retry } from './kms.mjs';

export async function describeKey(KeyId) {
  return (await retry(() => kms(regionOf(KeyId)).describeKey({ KeyId }))).KeyMetadata;
}

export async function waitForState(arn, ...states) {
  const reached = await poll(async () => states.includes((await describeKey(arn)).KeyState));
  if (!reached) throw new Error(`${arn} did not become ${states.join(' or ')}`);
}

async function findKey(description) {
  for (const { KeyArn } of await listAll('Keys', (Marker) => kms().listKeys({ Marker }))) {
    try {
      const { KeyMetadata } = await retry(() => kms().describeKey({ KeyId: KeyArn }), isTransient);
      if (KeyMetadata.Description === description) return KeyArn;
    } catch (error) {
      if (!['NotFoundException', 'AccessDeniedException'].includes(error.name)) throw error;
    }
  }
}

export async function createKey(label, options = {}) {
  const Description = `vault ${label} ${randomUUID()}`;
  for (let attempt = 1; ; attempt++) {
    try {
      return (await retry(() => kms().createKey({ ...options, Description }), isThrottled)).KeyMetadata.Arn;
    } catch (error) {
      if (!isTransient(error)) throw error;
      const arn = await poll(() => findKey(Description));
      if (arn) return arn;
      if (attempt === 4) throw error;
    }
  }
}

export async function nameKey(AliasName, arn) {
  try {
    await retry(() => kms().createAlias({ AliasName, TargetKeyId: arn }));
  } catch (error) {
    if (error.name !== 'AlreadyExistsException') throw error;
    const { KeyMetadata } = await retry(() => kms().describeKey({ KeyId: AliasName }));
    if (KeyMetadata.Arn !== arn) throw error;
  }
}

export async function replicateKey(KeyId, ReplicaRegion) {
  try {
    await retry(() => kms().replicateKey({ KeyId, ReplicaRegion }));
  } catch (error) {
    if (error.name !== 'AlreadyExistsException') throw error;
  }
  const replica = inRegion(KeyId, ReplicaRegion);
  await waitForState(replica, 'Enabled');
  return replica;
}

export async function retireKey(KeyId) {
  const client = kms(regionOf(KeyId));
  const retired = ['PendingDeletion', 'PendingReplicaDeletion'];
  await retry(() => client.scheduleKeyDeletion({ KeyId, PendingWindowInDays: 30 }));
  await waitForState(KeyId, ...retired);
}
