// The console of a cluster where any credentials do.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { barriers, button, endpoint, event, middle, open, tab } from "./browser.mjs";
import { AP, EU, US, client, kms } from "./client.mjs";

const POLL_MS = 20;

async function untilPresent(pattern) {
  const signal = AbortSignal.timeout(20_000);
  const present = async () => (await fetch(`${endpoint}/events/now`, { signal })).text();
  while (!pattern.test(await present())) await sleep(POLL_MS);
}

/** A key in two regions that has an alias, and is the one that changed last. */
async function sharedKey(alias) {
  const us = client(US);
  const { KeyMetadata } = await us.send(new kms.CreateKeyCommand({ MultiRegion: true }));
  const KeyId = KeyMetadata.KeyId;
  await us.send(new kms.CreateAliasCommand({ AliasName: `alias/${alias}`, TargetKeyId: KeyId }));
  await us.send(new kms.ReplicateKeyCommand({ KeyId, ReplicaRegion: EU }));
  // What the cluster notices at once has no order.
  await untilPresent(new RegExp(`${KeyId}.*"reported":{"${EU}":\\["`));
  return KeyId;
}

/** The text of the table of a key, once it fits. */
const table = (page, text) => page.locator(".key table", { hasText: text }).waitFor();

const says = (page, text) => page.locator(".situation p", { hasText: text }).waitFor();

// This comes first: later tests leave keys with problems, which the headline would be about.
test("a region has imported what it was missing, and the primary hears of it once the link heals", async () => {
  const page = await open();
  await page.getByLabel("Alias").fill("half");
  await button(page, "Create").click();
  await page.waitForURL(/key=/);
  await page.getByText("All actions").click();
  await page.getByRole("button", { name: `Import new key material: only into ${US}` }).click();
  await table(page, /M2.*imported(missing){2}/);
  const headline = (name) => page.getByRole("heading", { name, level: 1 });
  const pending = headline(`half: The next rotation waits for ${AP} and ${EU} to import`);
  await pending.locator(".sign.soft").waitFor();

  await page.mouse.click(...(await middle(page.getByRole("button", { name: `${US} – ${EU}` }))));
  assert.deepEqual(await barriers(page), []);
  await page.getByRole("menuitem").first().click();
  await page.locator(".active li", { hasText: "cut" }).waitFor();
  await page.getByRole("button", { name: `Import M2 into ${AP}` }).click();
  await page.getByRole("button", { name: `Import M2 into ${EU}` }).click();
  const sentence =
    `${EU} has imported the new key material, but its acknowledgement has not reached the primary ${US} ` +
    "because the link between them is cut.";
  await says(page, sentence);
  await headline(`half: ${sentence}`).locator(".sign.bad").waitFor();
  await table(page, /M2.*ROTATION(imported){2}not acknowledgedimported$/);
  await page.getByRole("link", { name: "Key details" }).click();
  const pendingMaterial = /Pending material[0-9a-f]{64}.*PENDING_MULTI_REGION_IMPORT_AND_ROTATIONimported/;
  await page.locator(".key-regions .card", { hasText: pendingMaterial }).nth(2).waitFor();
  await page.goBack();
  const healed = performance.now();
  await page.getByRole("button", { name: "End all" }).click();
  await table(page, /M2.*PENDING_ROTATION(imported){3}/);
  console.log(`ready for the rotation ${Math.round(performance.now() - healed)} ms after healing`);
  await headline("All regions are in sync").waitFor();
  await event(page, `${EU} imported M2 of half`).first().waitFor();
  await event(page, "fault ended after").first().click();
  await page.keyboard.press("ArrowLeft");
  await says(page, "because the link between them is cut.");
  assert.deepEqual(page.complaints, []);
});

test("a change of an application is seen at once, and an earlier moment as it was", async () => {
  const page = await open();
  const key = await sharedKey("seen");
  await page.getByRole("heading", { name: /^seen/, level: 2 }).waitFor();
  await table(page, /EnabledEnabled|Enabled, primary\s*Enabled/);
  await client(EU).send(new kms.DisableKeyCommand({ KeyId: key }));
  await table(page, "Disabled");
  const replicated = event(page, "received its replica of seen");
  await replicated.click();
  await page.getByRole("button", { name: "Back to now" }).waitFor();
  await table(page, /Enabled, primary\s*Enabled/);
  // Another node, which began a minute later, would write the same moment so.
  const shifted = (url, name, by) => url.replace(new RegExp(`(?<=${name}=)\\d+`), (it) => +it + by);
  const shared = await open(shifted(shifted(page.url(), "since", 60_000), "at", -60_000));
  await table(shared, /Enabled, primary\s*Enabled/);
  await page.keyboard.press("Escape");
  await table(page, "Disabled");
  assert.doesNotMatch(page.url(), /at=\d+/);
  assert.deepEqual(page.complaints, []);
});

test("a refused call leads to the change that caused it, which can be copied", async () => {
  const page = await open();
  const KeyId = await sharedKey("shut");
  const eu = client(EU);
  await eu.send(new kms.DisableKeyCommand({ KeyId }));
  const call = new kms.EncryptCommand({ KeyId, Plaintext: Buffer.from("a") });
  await assert.rejects(eu.send(call), { name: "DisabledException" });
  const row = event(page, /Encrypt in eu-west-1 failed: .*shut is disabled/);
  await row.click();
  await button(page, "eu-west-1 disabled shut").click();
  await event(page, "eu-west-1 disabled shut").and(page.locator(":focus")).waitFor();
  await page.getByRole("button", { name: "Copy as aws" }).click();
  await page.getByText(`aws kms disable-key --region eu-west-1 --key-id ${KeyId}`).waitFor();
  assert.deepEqual(page.complaints, []);
});

test("a link is pulled apart, a rotation waits for the region behind it, and goes on once it heals", () =>
  rotateAcrossCut("torn", async (page, x, y) => {
    await page.mouse.move(x, y);
    await page.mouse.down();
    await page.mouse.move(x - 60, y + 60, { steps: 8 });
    await page.mouse.up();
  }));

test("the same with a link that is cut by a click", () =>
  rotateAcrossCut("clicked", async (page, x, y) => {
    await page.mouse.click(x, y);
    await page.getByRole("menuitem").first().click();
  }));

async function rotateAcrossCut(name, cut) {
  const page = await open();
  await page.getByText("New key", { exact: true }).click();
  await page.getByLabel("Alias").fill(name);
  await button(page, "Create").click();
  await page.getByRole("heading", { name, level: 2 }).waitFor();
  await table(page, /M1current.*(imported){3}/);

  const link = page.getByRole("button", { name: `${US} – ${AP}` });
  await cut(page, ...(await middle(link)));
  await page.locator(".active li", { hasText: "cut" }).waitFor();

  await page.getByRole("button", { name: "Import new key material everywhere" }).click();
  await table(page, /M2.*PENDING_MULTI_REGION_IMPORT_AND_ROTATION(imported){2}missingID not replicated/);
  await page.getByRole("button", { name: "Rotate to M2", disabled: true }).waitFor();
  await page.locator(".buttons").getByText(`${AP} must import the key material first.`).waitFor();
  await says(page, `waits for ${AP} to import the new key material`);
  await page.locator(".life", { hasText: AP }).locator(".late").first().waitFor();
  await page.getByRole("row", { name: `${US} – ${AP} cut; 1 key waiting` }).waitFor();
  await page.getByRole("button", { name: "End all" }).click();
  await table(page, /M2.*PENDING_ROTATION(imported){3}/);
  await button(page, "Rotate to M2").click();
  await table(page, /M2current.*(imported){3}/);
  assert.deepEqual(page.complaints, []);
}

test("the timeline compares two moments, zooms, and is a table, too", async () => {
  const KeyId = await sharedKey("compared");
  const page = await open();
  await page.getByRole("heading", { name: /^compared/, level: 2 }).waitFor();
  await page.getByText("Show as a table").click();
  await page.getByRole("cell", { name: `${US}: Enabled, primary` }).waitFor();
  assert.deepEqual(await barriers(page), []);

  const picture = page.getByRole("application");
  const { width, height } = await picture.boundingBox();
  await picture.click({ position: { x: 0.3 * width, y: height / 2 } });
  await picture.click({ position: { x: 0.9 * width, y: height / 2 }, modifiers: ["Shift"] });
  await page.getByRole("heading", { name: "Changes from" }).waitFor();
  assert.equal(await page.locator(".key table").count(), 2, "the key at both moments");
  assert.ok(page.url().includes(KeyId), "whoever gets the address sees the same key");

  const length = () => Number(/length=(\d+)/.exec(page.url())[1]);
  await page.getByText("Show as a table").press("+");
  await page.waitForURL(/length=/);
  const before = length();
  await page.getByText("Show as a table").press("+");
  await page.waitForURL(() => length() <= Math.ceil(before / 2));
  assert.deepEqual(page.complaints, []);
});

test("the arrow keys go through what happened, and all that changes is on one screen", async () => {
  const KeyId = await sharedKey("stepped");
  const eu = client(EU);
  const page = await open(undefined, { viewport: { width: 1440, height: 900 } });
  await eu.send(new kms.DisableKeyCommand({ KeyId }));
  await event(page, "disabled stepped").waitFor();
  await eu.send(new kms.EnableKeyCommand({ KeyId }));
  await event(page, "enabled stepped").waitFor();
  const isAt = (text) => event(page, text).and(page.locator("[aria-current]")).waitFor();

  // Nobody waits for a frame between two keys.
  for (const key of ["ArrowLeft", "ArrowLeft"]) await page.keyboard.press(key);
  await isAt("disabled stepped");
  await table(page, "Disabled");
  await page.locator(".timeline .row.life", { hasText: EU }).waitFor();
  for (const part of [".regions-map", ".key", ".timeline .row", ".event[aria-current]"]) {
    const boxes = await page
      .locator(part)
      .evaluateAll((all) => all.map((it) => it.getBoundingClientRect().toJSON()));
    assert.ok(boxes.length > 0, `${part} is there`);
    for (const { top, bottom, height } of boxes) {
      assert.ok(height > 0 && top >= 0 && bottom <= 900, `${part} is at ${top} to ${bottom} px`);
    }
  }
  await page.keyboard.press("ArrowRight");
  await isAt("enabled stepped");
  await table(page, /Enabled, primary\s*Enabled/);

  // They also go on from a moment that was clicked.
  await page
    .locator(".life .plot")
    .first()
    .click({ position: { x: 1, y: 5 } });
  await event(page, "enabled stepped")
    .and(page.locator("[aria-current]"))
    .waitFor({ state: "detached" });
  const clicked = page.url();
  await page.keyboard.press("ArrowRight");
  await page.waitForURL((url) => url.href !== clicked);
  assert.deepEqual(page.complaints, []);
});

test("the keyboard goes through many events of one moment, and the list and the focus follow", async () => {
  const delay = (by_ms) => JSON.stringify({ calls: { region: AP }, delay: { by_ms } });
  for (let ms = 1; ms <= 14; ms++) {
    await fetch(`${endpoint}/chaos/faults`, { method: "POST", body: delay(ms) });
  }
  const page = await open(undefined, { viewport: { width: 1366, height: 300 } });
  await page.locator(".bar").getByText("14 faults").waitFor();
  await button(page, "End all").click();
  await event(page, "fault ended").first().click();
  const seen = new Set();
  for (let press = 0; press < 14; press++) {
    const chosen = page.locator(".event[aria-current]:focus");
    const id = await chosen.getAttribute("id");
    assert.match(await chosen.textContent(), /fault ended/);
    seen.add(id);
    await page.keyboard.press(press % 2 ? "ArrowLeft" : "ArrowDown");
    await page.locator(`[id="${id}"][aria-current]`).waitFor({ state: "detached" });
  }
  assert.equal(seen.size, 14);
  await page.waitForFunction(() => {
    const { top, bottom } = document.querySelector("[aria-current]").getBoundingClientRect();
    return top > 0 && bottom <= innerHeight;
  });
});

test("the clock goes on, and the focus stays at the button beside it", async () => {
  const page = await open();
  const help = page.getByRole("button", { name: "Keyboard shortcuts" });
  await help.press("Enter");
  await page.getByRole("dialog").getByText("find a key").waitFor();
  const time = await page.locator(".clock").textContent();
  await page.locator(".clock", { hasNotText: time }).waitFor();
  await page.keyboard.press("Escape");
  await help.and(page.locator(":focus")).waitFor();
});

test("the timeline stays under the hand, although an earlier moment has no actions", async () => {
  await sharedKey("steady");
  const page = await open(undefined, { viewport: { width: 1280, height: 1400 } });
  await page.getByText("The key is in sync in all its regions.").waitFor();
  await page.getByText("All actions").click();
  const picture = page.getByRole("application");
  const { y, width } = await picture.boundingBox();
  await picture.click({ position: { x: 0.5 * width, y: 10 } });
  await page.getByText("All actions").waitFor({ state: "hidden" });
  assert.equal((await picture.boundingBox()).y, y);
});

test("the page follows a moment that is dragged, and a wheel zooms and moves aside", async () => {
  const KeyId = await sharedKey("dragged");
  await client(EU).send(new kms.DisableKeyCommand({ KeyId }));
  const page = await open(undefined, { viewport: { width: 1280, height: 1400 } });
  await event(page, "disabled dragged").waitFor();
  const { x, y, width } = await page.getByRole("application").evaluate((it) => {
    return it.querySelector(".lines").getBoundingClientRect().toJSON();
  });
  await page.mouse.move(x + width / 2, y + 30);
  await page.mouse.down();
  await page.mouse.move(x, y, { steps: 4 });
  await says(page, "does not exist in any region at this time");
  await page.mouse.move(x + width + 9, y, { steps: 4 });
  await table(page, "Disabled");
  await page.mouse.up();

  const field = (name) => Number(new RegExp(`${name}=(\\d+)`).exec(page.url())[1]);
  async function lessens(name, key) {
    const before = field(name);
    await page.getByRole("application").hover();
    await page.keyboard.down(key);
    await page.mouse.wheel(0, -100);
    await page.keyboard.up(key);
    await page.waitForURL(() => field(name) < before);
  }
  await page.waitForURL(/at=/);
  await page.keyboard.press("+");
  await page.waitForURL(/length=/);
  await lessens("length", "Control");
  await lessens("to", "Shift");
  assert.deepEqual(page.complaints, []);
});

test("the present is shown before the past has come", async () => {
  const KeyId = await sharedKey("first");
  await sharedKey("second");
  const page = await open();
  await event(page, "received its replica of second").waitFor();
  await client(EU).send(new kms.DisableKeyCommand({ KeyId }));
  await event(page, "disabled first").waitFor();

  const past = await held(page, "**/events");
  await page.reload({ waitUntil: "commit" });
  await page.getByRole("heading", { name: /^first/, level: 2 }).waitFor();
  await table(page, "Disabled");
  await page.getByRole("button", { name: `Enable in ${EU}` }).waitFor();
  await page.keyboard.press("+");
  await past();
  await event(page, "disabled first").waitFor();
  assert.deepEqual(page.complaints, []);
});

test("a page whose script does not arrive says so", async () => {
  const page = await open();
  await page.route("**/timeline.js", (route) => route.abort());
  await page.reload();
  await page.getByText("If this message stays, check that the cluster is running").waitFor();
});

test("the page runs no script but its own, whatever a key says", async () => {
  const Description = "</script><h1>intruder</h1><!--<script>";
  await client(US).send(new kms.CreateKeyCommand({ Description }));
  await untilPresent(/intruder/);
  const page = await open();
  assert.deepEqual(page.complaints, []);
  await assert.rejects(page.addScriptTag({ content: "1" }), /Content Security Policy/);
});

/** Holds requests back until the function is called that it gives. */
async function held(page, url) {
  let release;
  const released = new Promise((resolve) => (release = resolve));
  await page.route(url, (route) => released.then(() => route.continue()));
  return release;
}

test("the key that somebody reaches for stays, although another one changes", async () => {
  await sharedKey("held");
  const page = await open();
  await page.getByRole("heading", { name: /^held/, level: 2 }).waitFor();
  await page.getByRole("button", { name: "Rotate", exact: true }).hover();
  await sharedKey("newer");
  await event(page, "received its replica of newer").waitFor();
  assert.match(await page.locator(".key h2").textContent(), /^held/);
});

test("faults are made and ended by the keyboard alone", async () => {
  const page = await open();
  const fault = (text) => page.locator(".active li", { hasText: text });
  const link = page.getByRole("button", { name: `${EU} – ${AP}` });
  await link.focus();
  await page.keyboard.press("Enter");
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Enter");
  await fault(`${EU} → ${AP} cut`).waitFor();
  await page.getByRole("button", { name: `cut to ${AP}` }).waitFor();

  // The page has been drawn anew, and somebody is still at the link.
  await page.keyboard.press("Enter");
  await page.getByRole("menuitem", { name: "Heal" }).press("Enter");
  await fault("cut").waitFor({ state: "detached" });

  const node = (state) => page.getByRole("button", { name: `Node ${EU}/2 ${state}` });
  await node("").press("Enter");
  await node("is down").press("Enter");
  await node("is a follower").waitFor();
  assert.deepEqual(page.complaints, []);
});

test("a key is found by the keyboard alone", async () => {
  await sharedKey("hidden");
  await sharedKey("other");
  const page = await open();
  await page.getByRole("heading", { name: /^other/, level: 2 }).waitFor();
  for (const key of ["/", "x", "Escape", "/"]) await page.keyboard.press(key);
  await page.keyboard.type("alias/hidd");
  assert.deepEqual(await barriers(page), []);
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: /^hidden/, level: 2 }).waitFor();
  assert.match(page.url(), /key=/);
  await page.reload();
  await page.getByRole("heading", { name: /^hidden/, level: 2 }).waitFor();
});

for (const colorScheme of ["light", "dark"]) {
  test(`axe finds nothing in ${colorScheme} colours`, async () => {
    await sharedKey(`checked-${colorScheme}`);
    for (const viewport of [undefined, { width: 390, height: 800 }]) {
      const page = await open(undefined, { colorScheme, ...(viewport && { viewport }) });
      await page.getByRole("heading", { name: /^checked/, level: 2 }).waitFor();
      await event(page, "received its replica of checked").first().click();
      assert.deepEqual(await barriers(page), []);
      await page.keyboard.press("Escape");
      await page.getByText("All actions").click();
      assert.deepEqual(await barriers(page), []);
      assert.ok(await page.evaluate("document.documentElement.scrollWidth <= innerWidth"));
      await tab(page, "Replays").click();
      await page.getByRole("link", { name: "View report" }).first().waitFor();
      assert.deepEqual(await barriers(page), []);
    }
  });
}
