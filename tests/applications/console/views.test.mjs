// The Requests and Keys views of the console.

import assert from "node:assert/strict";
import { test } from "node:test";

import { barriers, button, endpoint, event, open, tab } from "./browser.mjs";
import { AP, EU, US, client, kms } from "./client.mjs";

const [us, eu] = [client(US, { maxAttempts: 1 }), client(EU, { maxAttempts: 1 })];
const SECRET = "card number 4111";

const view = (hash, options) => open(`${endpoint}/#${hash}`, options);
const row = (page, name) => page.getByRole("row", { name });
const region = (page, name) =>
  page.locator(".key-regions .card", { hasText: `arn:aws:kms:${name}` });

async function replicatedKey(alias, input = {}) {
  const { KeyMetadata } = await us.send(new kms.CreateKeyCommand({ MultiRegion: true, ...input }));
  const { KeyId } = KeyMetadata;
  await us.send(new kms.CreateAliasCommand({ AliasName: `alias/${alias}`, TargetKeyId: KeyId }));
  await us.send(new kms.ReplicateKeyCommand({ KeyId, ReplicaRegion: EU }));
  return KeyId;
}

const encrypt = (KeyId, EncryptionContext) =>
  us.send(new kms.EncryptCommand({ KeyId, EncryptionContext, Plaintext: Buffer.from(SECRET) }));

async function decryptWithWrongContext(KeyId) {
  const { CiphertextBlob } = await encrypt(KeyId, { tenant: "acme" });
  const wrong = { CiphertextBlob, EncryptionContext: { tenant: "<b>globex</b>" } };
  await assert.rejects(eu.send(new kms.DecryptCommand(wrong)), {
    name: "InvalidCiphertextException",
  });
}

test("a failed request is listed with its reason, and can be filtered and opened", async () => {
  const page = await view("view=requests");
  await page.getByText("No requests yet").waitFor();
  const KeyId = await replicatedKey("orders");
  await decryptWithWrongContext(KeyId);
  await row(page, /us-east-1 user\/test Encrypt alias\/orders tenant=acme OK [\d.]+ m?s/).waitFor();
  const failed = row(
    page,
    /eu-west-1 user\/test Decrypt .*tenant=<b>globex<\/b> InvalidCiphertextException/,
  );
  await failed.waitFor();
  await row(page, /^Reason: The encryption context differs/).waitFor();

  await page.keyboard.press("/");
  await page.keyboard.type("alias/orders -create");
  await page.getByLabel("Result").selectOption("failed");
  await page.getByText("1 request, 1 failed").waitFor();
  await page.reload();
  await page.getByText("1 request, 1 failed").waitFor();
  await failed.getByRole("button").press("Enter");
  await page.getByText(`arn:aws:kms:${EU}:000000000000:key/${KeyId}`, { exact: true }).waitFor();
  await button(page, "Resume").waitFor();
  assert.ok(!(await page.content()).includes(SECRET));
  assert.deepEqual(await barriers(page), []);
  await page.getByLabel("Region").selectOption(US);
  await page.getByText("No request matches").waitFor();
  assert.deepEqual(page.complaints, []);
});

test("an alias that arrives after a request reaches its row and the filter", async () => {
  const page = await open("about:blank");
  let releaseEvents;
  const released = new Promise((resolve) => (releaseEvents = resolve));
  await page.route("**/events", (route) => released.then(() => route.continue()));
  await page.goto(`${endpoint}/#view=requests`);
  await page.getByRole("heading", { name: "Requests" }).waitFor();
  const KeyId = await replicatedKey("late");
  await encrypt(KeyId, { sent: "early" });
  await row(page, /Encrypt mrk-\S+ sent=early/).waitFor();
  releaseEvents();
  await row(page, /Encrypt alias\/late sent=early/).waitFor();

  // From here on, only events can redraw the list.
  const body = `data: ${JSON.stringify(await (await fetch(`${endpoint}/requests`)).json())}\n\n`;
  await page.route("**/requests/stream", (route) => route.fulfill({ body }));
  await page.reload();
  await page.getByLabel("Filter requests").fill("alias/renamed sent=early");
  await page.getByText("No request matches").waitFor();
  await us.send(new kms.DeleteAliasCommand({ AliasName: "alias/late" }));
  await us.send(new kms.CreateAliasCommand({ AliasName: "alias/renamed", TargetKeyId: KeyId }));
  await row(page, /Encrypt alias\/renamed sent=early/).waitFor();
  assert.deepEqual(page.complaints, []);
});

test("a key shows its ARNs, aliases, policy, tags and grants, and decrypts in another region", async () => {
  const KeyId = await replicatedKey("billing", {
    Tags: [{ TagKey: "team", TagValue: "payments" }],
  });
  const grant = { GranteePrincipal: "arn:aws:iam::111122223333:root", Operations: ["Decrypt"] };
  await eu.send(new kms.CreateGrantCommand({ KeyId, Name: "reader", ...grant }));
  const page = await open();
  await tab(page, "Keys").click();
  await row(page, /alias\/billing.*us-east-1 · primary eu-west-1/).waitFor();
  await page.getByRole("link", { name: "alias/billing" }).click();
  const primary = await region(page, US).textContent();
  for (const part of [`key/${KeyId}`, ":alias/billing", "team=payments", "Grantsnone", '"kms:*"']) {
    assert.ok(primary.includes(part), `${part} in ${primary}`);
  }
  assert.match(await region(page, EU).textContent(), /AliasesnoneTagsnoneGrantsreader: Decrypt/);

  await page.getByLabel("Context for Encrypt").fill("tenant=acme");
  await button(page, "Encrypt and decrypt").click();
  await page.getByText(/Decrypt in eu-west-1 succeeded.*The plaintext matches/).waitFor();
  await page.getByLabel("Context for Decrypt").fill("tenant=globex");
  await button(page, "Encrypt and decrypt").click();
  await page.getByText("Decrypt in eu-west-1 failed: InvalidCiphertextException").waitFor();
  await page.getByText(/^Reason: The encryption context differs/).waitFor();
  assert.deepEqual(await barriers(page), []);
  await page.goBack();
  await row(page, /alias\/billing/).waitFor();
  assert.deepEqual(page.complaints, []);
});

test("a paused list stands still, and the console's own reads are hidden", async () => {
  const KeyId = await replicatedKey("paused");
  const page = await view(`view=key&key=000000000000/${KeyId}`);
  await region(page, EU).waitFor();
  await page.getByRole("main").getByRole("link", { name: "Requests" }).click();
  await row(page, /ReplicateKey/).waitFor();
  assert.equal(await row(page, /GetKeyPolicy/).count(), 0);
  await page.getByLabel("Meridian's lookups").check();
  await row(page, /eu-west-1.*\(console\) GetKeyPolicy/).waitFor();

  await button(page, "Pause").click();
  await encrypt(KeyId, { sent: "meanwhile" });
  // Another tab shows that the request has been published.
  await row(await view("view=requests"), /sent=meanwhile/).waitFor();
  assert.equal(await row(page, /sent=meanwhile/).count(), 0);
  await button(page, "Resume").click();
  await row(page, /sent=meanwhile/).waitFor();
});

test("an event leads to its requests, whose stream is open only while they are shown", async () => {
  await decryptWithWrongContext(await replicatedKey("linked"));
  const page = await open("about:blank");
  const isStream = (request) => request.url().endsWith("/requests/stream");
  let streams = 0;
  page.on("request", (it) => (streams += isStream(it)));
  await page.goto(endpoint);
  await event(page, /Decrypt in eu-west-1 failed.*context/)
    .first()
    .click();
  assert.equal(streams, 0);
  await page.getByRole("link", { name: "Show these requests and why they failed" }).click();
  await row(page, /Decrypt alias\/linked/).waitFor();
  await Promise.all([page.waitForEvent("requestfailed", isStream), tab(page, "Keys").click()]);
});

test("the list says when requests were dropped, and when it may not be read", async () => {
  const page = await open();
  const body = 'data: {"requests": [], "dropped": 12345}\n\n';
  await page.route("**/requests/stream", (route) => route.fulfill({ body }), { times: 1 });
  await tab(page, "Requests").click();
  await page.getByText("12,345 requests not logged").waitFor();
  await tab(page, "Keys").click();
  await page.getByRole("heading", { name: "Keys" }).waitFor();
  const denied = { status: 403, json: { __type: "AccessDeniedException", message: "Denied." } };
  await page.route("**/requests/stream", (route) => route.fulfill(denied));
  await tab(page, "Requests").click();
  await page.getByText("You need the meridian:ReadHistory permission to see requests.").waitFor();
});

test("a key follows its changes, and says what it cannot do", async () => {
  const KeyId = await replicatedKey("rsa", { KeySpec: "RSA_2048", KeyUsage: "ENCRYPT_DECRYPT" });
  const page = await view(`view=key&key=000000000000/${KeyId}`);
  await region(page, EU).waitFor();
  await button(page, "Encrypt and decrypt").click();
  await page.getByText("The plaintext matches").waitFor();
  await eu.send(new kms.DisableKeyCommand({ KeyId }));
  await region(page, EU).getByText("Disabled").waitFor();
  await button(page, "Encrypt and decrypt").click();
  await page.getByText(/^Reason: .*Disabled/i).waitFor();

  const mac = await replicatedKey("mac", { KeySpec: "HMAC_256", KeyUsage: "GENERATE_VERIFY_MAC" });
  await page.goto(`${endpoint}/#view=key&key=000000000000/${mac}`);
  await page.getByText("its key usage is GENERATE_VERIFY_MAC").waitFor();
  await page.goto(`${endpoint}/#view=key&key=000000000000/missing`);
  await page.getByText("does not exist in any region").waitFor();
  assert.deepEqual(page.complaints, []);
});

test("every view is accessible and fits, in light, dark and narrow", async () => {
  const key = `key=000000000000/${await replicatedKey("a-rather-long-alias/".repeat(4))}`;
  const ready = { requests: ".failed", keys: "tbody tr", key: ".key-regions pre" };
  for (const [colorScheme, width] of [
    ["light", 1280],
    ["dark", 900],
    ["light", 390],
  ]) {
    for (const [name, selector] of Object.entries(ready)) {
      const page = await view(`view=${name}&${key}`, {
        colorScheme,
        viewport: { width, height: 800 },
      });
      await page.locator(selector).first().waitFor();
      assert.deepEqual(await barriers(page), [], `${name} at ${width} px`);
      const fits = await page.evaluate("document.documentElement.scrollWidth <= innerWidth");
      assert.ok(fits, `${name} at ${width} px`);
      await page.close();
    }
  }
});

test("thousands of keys are listed, also those that the events omit", async () => {
  const [total, ap, ids] = [2100, client(AP), []];
  while (ids.length < total) {
    const batch = Array.from({ length: 20 }, () => ap.send(new kms.CreateKeyCommand({})));
    ids.push(...(await Promise.all(batch)).map((it) => it.KeyMetadata.KeyId));
  }
  // The events have the keys with the lowest IDs.
  const last = ids.toSorted().at(-1);
  await ap.send(new kms.CreateAliasCommand({ AliasName: "alias/needle", TargetKeyId: last }));
  const page = await view(`view=keys&region=${AP}`);
  await page.getByText("1–50 of 2,100").waitFor();
  await button(page, "Next").click();
  await page.getByText("51–100 of 2,100").waitFor();
  assert.equal(await page.locator("tbody tr").count(), 50);
  await page.getByLabel("Filter keys").fill("needle");
  await page.getByRole("link", { name: "alias/needle" }).click();
  await region(page, AP).getByText(`key/${last}`).waitFor();
  assert.deepEqual(page.complaints, []);
});
