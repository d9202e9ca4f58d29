// Prints how long the console of a cluster with 50 keys takes until its first picture is on the screen:
// node first_picture.mjs [MORE URLS], with NODE_PATH and MERIDIAN_BIN as for the tests. Two pages
// without a script take turns with it, and show how much of that time is the browser's own.
//
// It drives the browser itself: Playwright has every request and every script reported, which no
// user's browser does.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { Cluster } from "../../../clients/javascript/index.js";
import { executablePath } from "./chromium.mjs";
import { EU, US, client, kms } from "./client.mjs";

const KEYS = 50;
const TIMES = 21;
/** A new tab keeps the browser busy for a while. */
const SETTLES_MS = 1000;

const profile = mkdtempSync(join(tmpdir(), "browser-"));
const flags = ["--headless", "--no-sandbox", "--remote-debugging-pipe", "--window-size=1280,900"];
const alone = ["--disable-background-networking", `--user-data-dir=${profile}`, "about:blank"];
const stdio = ["ignore", "ignore", "ignore", "pipe", "pipe"];
const browser = spawn(executablePath, [...flags, ...alone], { stdio });
const asked = [];
let rest = "";
browser.stdio[4].on("data", (text) => {
  const messages = (rest + text).split("\0");
  rest = messages.pop();
  for (const { id, result } of messages.map((it) => JSON.parse(it))) asked[id - 1]?.(result);
});
const ask = (method, params, sessionId) =>
  new Promise((answered) => {
    const id = asked.push(answered);
    browser.stdio[3].write(`${JSON.stringify({ id, method, params, sessionId })}\0`);
  });

/** Runs in the page. The console shows nothing before it knows the cluster. */
function paints() {
  const elements = new PerformanceObserver(() => {});
  elements.observe({ type: "element", buffered: true });
  return {
    "first picture": performance.getEntriesByName("first-contentful-paint")[0]?.startTime,
    "table of the key": elements.takeRecords()[0]?.startTime,
  };
}

/** Opens a new tab. `use` gets a function that loads the page there and runs another one in it. */
async function inNewTab(url, use) {
  const { targetId } = await ask("Target.createTarget", { url: "about:blank" });
  const { sessionId } = await ask("Target.attachToTarget", { targetId, flatten: true });
  await sleep(SETTLES_MS);
  const found = await use(async (run) => {
    await ask("Page.navigate", { url }, sessionId);
    await sleep(SETTLES_MS / 2);
    const evaluated = { expression: `(${run})()`, returnByValue: true };
    return (await ask("Runtime.evaluate", evaluated, sessionId)).result.value;
  });
  await ask("Target.closeTarget", { targetId });
  return found;
}

async function paintedMs(load) {
  const first = await load(paints);
  return { ...first, "first picture, loaded again": (await load(paints))["first picture"] };
}

/** Runs in the page, and gives its first picture as a document that needs no script. */
function finished() {
  const page = document.documentElement.cloneNode(true);
  const later =
    "script, link, .card:not(.now > *), .now > :last-child > *, .map :is(label, .active)";
  for (const it of page.querySelectorAll(`${later}, .nodes, .unseen`)) it.remove();
  page.querySelector("main").setAttribute("aria-busy", "true");
  return `<!DOCTYPE html>${page.outerHTML}`;
}

async function served(type, text) {
  const headers = { "content-type": type };
  const server = createServer((_, response) => response.writeHead(200, headers).end(text));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

const cluster = await Cluster.start();
const us = client(US, { endpoint: cluster.endpoint });
for (let key = 0; key < KEYS; key++) {
  const { KeyMetadata } = await us.send(new kms.CreateKeyCommand({ MultiRegion: true }));
  await us.send(new kms.ReplicateKeyCommand({ KeyId: KeyMetadata.KeyId, ReplicaRegion: EU }));
}
const html = await inNewTab(cluster.endpoint, (load) => load(finished));
const sides = [
  ["the console", cluster.endpoint],
  ["the same as finished HTML", await served("text/html", html)],
  ["a line of plain text", await served("text/plain", "Meridian")],
  ...process.argv.slice(2).map((url) => [url, url]),
].map(([what, url]) => ({ what, url, times: [] }));
for (let time = 0; time < TIMES; time++) {
  for (const { url, times } of sides) times.push(await inNewTab(url, paintedMs));
}
for (const { what, times } of sides) {
  for (const part of new Set(times.flatMap(Object.keys))) {
    const ms = times.map((it) => it[part] ?? Infinity).sort((one, other) => one - other);
    console.log(`${what}, ${part}: median ${ms[TIMES >> 1]} ms, from ${ms[0]} to ${ms.at(-1)}`);
  }
}
ask("Browser.close");
await Promise.all([once(browser, "exit"), cluster.stop()]);
rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
process.exit();
