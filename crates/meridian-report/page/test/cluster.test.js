import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { Cluster } from "../../../../clients/javascript/index.js";
import { cluster } from "../live/cluster.js";
import { materials } from "../live/importing.js";
import { withRetries } from "../live/retries.js";

const [US, EU] = ["us-east-1", "eu-west-1"];

let running;
let page;
before(async () => {
  running = await Cluster.start({ regions: [US, EU] });
  const { endpoint } = running;
  // As a browser does for a page of the cluster itself.
  const fetchOfPage = (url, { headers, ...rest }) =>
    fetch(url, { ...rest, headers: { ...headers, origin: endpoint } });
  page = cluster({ endpoint, fetch: fetchOfPage });
});
after(() => running.stop());

test("a key rotates once every region has the same new material", async () => {
  const made = materials(withRetries(page, () => {}));
  const { KeyMetadata } = await page.kms(US, "CreateKey", {
    Origin: "EXTERNAL",
    MultiRegion: true,
  });
  const KeyId = KeyMetadata.KeyId;
  const current = async (region) =>
    (await page.kms(region, "DescribeKey", { KeyId })).KeyMetadata.CurrentKeyMaterialId;

  const first = await made.create({ region: US, key: KeyId });
  await page.kms(US, "ReplicateKey", { KeyId, ReplicaRegion: EU });
  const expires = Date.now() + 3_600_000;
  assert.equal(await made.repeat(first, { region: EU, key: KeyId, expires }), first);

  // Lost with its answer, the ID of the material is asked for once more.
  await running.loseAnswers(US, { operation: "ImportKeyMaterial", first: 1 });
  const second = await made.create({ region: US, key: KeyId });
  await assert.rejects(page.kms(US, "RotateKeyOnDemand", { KeyId }), { isDefinite: true });
  await made.repeat(second, { region: EU, key: KeyId });
  await page.kms(US, "RotateKeyOnDemand", { KeyId });
  while ((await current(EU)) !== second);
  assert.equal(await current(US), second);

  made.forget(first);
  assert.deepEqual([made.has(first), made.has(second)], [false, true]);
});

test("a fault begins and ends, and a lost answer is not taken for a refusal", async () => {
  const fault = { calls: { region: EU, operation: "CreateKey" }, lose: {} };
  const { id } = await page.administer("POST", "/chaos/faults", fault);
  const lost = { code: "DependencyTimeoutException", isDefinite: false };
  await assert.rejects(page.kms(EU, "CreateKey"), lost);
  await page.administer("DELETE", `/chaos/faults/${id}`);
  await page.kms(EU, "CreateKey");
  const gone = { status: 404, isDefinite: true, message: /no active fault/ };
  await assert.rejects(page.administer("DELETE", `/chaos/faults/${id}`), gone);
});

test("whether a call without an answer took effect is not known", async () => {
  const fetch = () => Promise.reject(new TypeError("fetch failed"));
  const away = cluster({ endpoint: "http://127.0.0.1", fetch });
  await assert.rejects(away.kms(US, "CreateKey"), { status: undefined, isDefinite: false });
});

test("new material has the length that a China region takes", async () => {
  const region = "cn-north-1";
  const { KeyId } = (await page.kms(region, "CreateKey", { Origin: "EXTERNAL" })).KeyMetadata;
  const id = await materials(withRetries(page, () => {})).create({ region, key: KeyId });
  const { KeyMetadata } = await page.kms(region, "DescribeKey", { KeyId });
  assert.equal(KeyMetadata.CurrentKeyMaterialId, id);
});
