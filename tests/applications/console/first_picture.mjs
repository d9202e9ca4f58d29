// Prints how long the console of a cluster with 50 keys takes until its first picture is on the screen:
// node first_picture.mjs, with NODE_PATH and MERIDIAN_BIN as for the tests.

import { createServer } from "node:http";

import { Cluster } from "../../../clients/javascript/index.js";
import { open } from "./browser.mjs";
import { EU, US, client, kms } from "./client.mjs";

const KEYS = 50;
const TIMES = 9;
/** A new window keeps the browser busy for a while. */
const SETTLES_MS = 1000;

const cluster = await Cluster.start();
const us = client(US, { endpoint: cluster.endpoint });
for (let key = 0; key < KEYS; key++) {
  const { KeyMetadata } = await us.send(new kms.CreateKeyCommand({ MultiRegion: true }));
  await us.send(new kms.ReplicateKeyCommand({ KeyId: KeyMetadata.KeyId, ReplicaRegion: EU }));
}

/** The console shows nothing before it knows the cluster, so its first paint is its first picture. */
async function paintedMs(page, url) {
  await page.waitForTimeout(SETTLES_MS);
  await page.goto(url, { waitUntil: "commit" });
  await page.waitForTimeout(SETTLES_MS / 2);
  return page.evaluate(() => performance.getEntriesByName("first-contentful-paint")[0].startTime);
}

/** Serves what the console shows as one file without a script: the browser's own share of the time. */
async function finishedPage() {
  const page = await open(cluster.endpoint);
  await page.locator(".life").first().waitFor();
  const html = await page.evaluate(() => {
    const rules = [...document.styleSheets].flatMap((it) => [...it.cssRules]);
    const style = `<style>${rules.map((it) => it.cssText).join("")}</style>`;
    return `<!DOCTYPE html><meta charset="utf-8">${style}${document.body.outerHTML}`;
  });
  await page.context().close();
  const server = createServer((_, response) => response.end(html));
  await new Promise((listens) => server.listen(0, "127.0.0.1", listens));
  return `http://127.0.0.1:${server.address().port}/`;
}

const sides = [
  { what: "the console", url: cluster.endpoint, first: [], again: [] },
  { what: "the same as finished HTML", url: await finishedPage(), first: [], again: [] },
];
for (let time = 0; time < TIMES; time++) {
  for (const { url, first, again } of sides) {
    const page = await open("about:blank");
    first.push(await paintedMs(page, url));
    again.push(await paintedMs(page, url));
    await page.context().close();
  }
}
const median = (all) => all.sort((one, other) => one - other)[TIMES >> 1].toFixed(0);
for (const { what, first, again } of sides) {
  console.log(`${what}: ${median(first)} ms in a new window, ${median(again)} ms once more`);
}
await cluster.stop();
process.exit();
