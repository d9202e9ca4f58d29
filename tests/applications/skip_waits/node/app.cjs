// What the programs share. scenario.yaml creates the key.
const { setTimeout: sleep } = require("node:timers/promises");
const { KMS } = require("@aws-sdk/client-kms");

const KeyId = process.env.MERIDIAN_KEY_ORDERS;
const kms = new KMS({ region: "us-east-1", maxAttempts: 10 });

async function currentMaterial() {
  return (await kms.generateDataKey({ KeyId, KeySpec: "AES_256" })).KeyMaterialId;
}

/** Returns a function that says whether the rotation has completed, which takes 20 s or more. */
async function startRotation() {
  const before = await currentMaterial();
  await kms.rotateKeyOnDemand({ KeyId });
  return async () => (await currentMaterial()) !== before;
}

async function rotate(timeoutMs) {
  const isRotated = await startRotation();
  const deadline = Date.now() + timeoutMs;
  while (!(await isRotated())) {
    if (Date.now() > deadline) throw new Error("the rotation timed out");
    await sleep(2000);
  }
}

function cached(load, ttlMs) {
  let value;
  let expires = 0;
  return async () => {
    if (performance.now() < expires) return value;
    value = await load();
    expires = performance.now() + ttlMs;
    return value;
  };
}

module.exports = { KeyId, cached, currentMaterial, kms, rotate, startRotation };
