import assert from "node:assert/strict";
import { test } from "node:test";

import { CallError } from "../live/cluster.js";
import { withRetries } from "../live/retries.js";
import { followed } from "./followed.js";

const [US, EU] = ["us-east-1", "eu-west-1"];
const { page, perform } = await followed([US, EU]);
const retrying = withRetries(page, () => {});

const inject = (operation, effect) =>
  page.administer("POST", "/chaos/faults", { calls: { region: US, operation }, first: 1, ...effect });
const keyCount = async () => (await page.kms(US, "ListKeys")).Keys.length;
const createKey = async () => (await page.kms(US, "CreateKey")).KeyMetadata.KeyId;

const EFFECTS = { lose: {}, reset: {}, refuse: { code: "ThrottlingException" } };

for (const [name, effect] of Object.entries(EFFECTS)) {
  test(`each request that creates a key takes effect once despite ${name}`, async () => {
    const alias = `alias/${name}`;
    const calls = [
      { type: "CreateKey", region: US, external: true, isMultiRegion: true },
      { type: "ImportKeyMaterial", region: US, isNew: true },
      { type: "CreateAlias", region: US, alias },
      { type: "ReplicateKey", region: US, to: EU },
    ];
    for (const operation of ["GetParametersForImport", ...calls.map((it) => it.type)]) {
      await inject(operation, { [name]: effect });
    }
    const before = await keyCount();
    await perform.run(calls);
    assert.equal(await keyCount(), before + 1);
    const { KeyMetadata } = await page.kms(US, "DescribeKey", { KeyId: alias });
    assert.equal(KeyMetadata.KeyState, "Enabled");
    assert.equal((await page.administer("GET", "/chaos/faults")).fired[`calls ${name}`], 5);
  });
}

test("an alias of another key is still an error after a lost response", async () => {
  const AliasName = "alias/taken";
  await page.kms(US, "CreateAlias", { AliasName, TargetKeyId: await createKey() });
  await inject("CreateAlias", { reset: {} });
  const second = retrying.kms(US, "CreateAlias", { AliasName, TargetKeyId: await createKey() });
  await assert.rejects(second, { code: "AlreadyExistsException" });
});

test("a write that has missed an earlier write is retried", async () => {
  await page.administer("POST", "/chaos/faults", { region: US, stale: { by_ms: 60_000, writes: true } });
  const reports = [];
  const healing = withRetries(page, (it) => {
    if (reports.push(it) === 1) void page.administer("DELETE", "/chaos/faults");
  });
  await healing.kms(US, "CreateAlias", { AliasName: "alias/stale", TargetKeyId: await createKey() });
  assert.equal(reports[0], `CreateAlias in ${US} got NotFoundException. Retrying…`);
});

test("a rotation that has finished before the retry is not repeated", async () => {
  let rotations = 0;
  async function kms(_, operation) {
    if (operation === "RotateKeyOnDemand" && ++rotations === 1) throw new CallError("lost");
    return {};
  }
  await withRetries({ kms }, () => {}).kms(US, "RotateKeyOnDemand", {}, undefined, () => true);
  assert.equal(rotations, 1);
});

test("retries are reported, and end with the last error after the timeout", async () => {
  await inject("CreateKey", { refuse: EFFECTS.refuse, first: undefined });
  const reports = [];
  const impatient = withRetries(page, (it) => reports.push(it), 1000);
  await assert.rejects(impatient.kms(US, "CreateKey", {}), EFFECTS.refuse);
  assert.equal(reports[0], `CreateKey in ${US} got ThrottlingException. Retrying…`);
});
