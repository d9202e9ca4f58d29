// The console shows the emulated clock and each wait, and skips time.

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";

import { barriers, button, endpoint, event, open } from "./browser.mjs";
import { client, EU, kms, US } from "./client.mjs";

const HOUR_MS = 3_600_000;

async function post(path, body) {
  const response = await fetch(endpoint + path, { method: "POST", body: JSON.stringify(body) });
  assert.equal(response.status, 200, await response.text());
}

/** Waits until the time of day in the bar is so many hours ahead, on a page in UTC. */
async function clockIsAhead(page, hours) {
  const isRight = (ms) => {
    const shown = Date.parse(`1970-01-01T${document.querySelector(".clock").textContent}Z`);
    return (Date.now() + ms - shown + 60_000) % 86_400_000 < 120_000;
  };
  await page.waitForFunction(isRight, hours * HOUR_MS);
}

beforeEach(() => post("/reset"));

test("the clock and a fault's countdown follow every skip, and a reset", async () => {
  await post("/chaos/faults", { region: EU, cut: {}, duration_ms: 4 * HOUR_MS });
  await post("/chaos/faults", { region: US, expire_tokens: {} });
  const page = await open(undefined, { timezoneId: "UTC" });
  await page.getByText(/^3 h 5\d min left/).waitFor();
  assert.equal(await page.locator(".ahead").count(), 0);

  for (const text of ["10", "1h"]) {
    await page.getByLabel("Time to skip").fill(text);
    await button(page, "Skip time").click();
  }
  await page.getByText("1 h ahead").waitFor();
  await page.getByText(/^2 h 5\d min left/).waitFor();
  await clockIsAhead(page, 1);

  // Nothing falls due, so no event tells the page of this one.
  await post("/clock/skip", { milliseconds: 2 * HOUR_MS });
  await page.getByText(/^5\d min left/).waitFor();
  await clockIsAhead(page, 3);

  // Only the timed fault has this button.
  await button(page, /^Skip the wait/).click();
  await event(page, /fault ended after (4 h|3 h 59 min)/).waitFor();

  await post("/reset");
  await page.locator(".ahead").waitFor({ state: "detached" });
  await clockIsAhead(page, 0);
  assert.deepEqual(page.complaints, []);
});

test("a new replica and a rotation count down by their region's clock, and are skipped", async () => {
  await post("/clock/advance", { seconds: 86_400, region: EU });
  await post("/chaos/faults", { region: EU, slow_replicas: { by_ms: HOUR_MS } });
  await post("/chaos/faults", { region: US, slow_rotations: { by_ms: HOUR_MS / 2 } });
  const created = await client(US).send(new kms.CreateKeyCommand({ MultiRegion: true }));
  const { KeyId } = created.KeyMetadata;
  await client(US).send(new kms.ReplicateKeyCommand({ KeyId, ReplicaRegion: EU }));
  const page = await open();
  await page.getByText(`1 d ahead in ${EU}`).waitFor();
  await page.getByText(/^Replica creation in eu-west-1: 5\d min/).waitFor();
  assert.deepEqual(await barriers(page), []);
  await button(page, `Skip the wait: Replica creation in ${EU}`).click();
  await page.getByText("The key is in sync in all its regions.").waitFor();

  await button(page, "Rotate").click();
  await page.getByText(/^Rotation: (30|2\d) min/).waitFor();
  await post("/clock/skip", { milliseconds: HOUR_MS / 4 });
  await page.getByText(/^Rotation: 1\d min/).waitFor();
  await button(page, "Skip the wait: Rotation").click();
  await page.locator(".key table", { hasText: "M2current" }).waitFor();
  assert.equal(await page.locator(".waits li").count(), 0);
  assert.deepEqual(page.complaints, []);
});
