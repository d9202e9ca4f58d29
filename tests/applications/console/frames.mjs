// Prints how much script a frame of the console takes with an hour of history, 50 keys in three
// regions, and 1,000 calls a second: node frames.mjs, with NODE_PATH as for the tests.

import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { extname } from "node:path";

import { open } from "./browser.mjs";
import { AP, EU, US } from "./client.mjs";

const PAGE = new URL("../../../crates/meridian-report/page/", import.meta.url);
const KINDS = { ".js": "text/javascript", ".css": "text/css", ".html": "text/html" };
const HOUR_S = 3600;
const KEYS = 50;
const SECONDS = 20;
const OPERATIONS = ["Encrypt", "Decrypt", "GenerateDataKey", "DescribeKey"];

const version = { epoch: 1, number: 1 };

function saw(at_ms, region, key) {
  const id = key.toString(16).padStart(32, "0");
  const material = { id: id.repeat(2), state: "CURRENT", held: true };
  return {
    type: "saw",
    at_ms,
    region,
    key: {
      key: `111122223333/mrk-${id}`,
      author: region === 0,
      state: at_ms % 2 ? "Enabled" : "Disabled",
      spec: "SYMMETRIC_DEFAULT",
      version,
      replicas: { [EU]: version, [AP]: version },
      reported: {},
      materials: [material],
      rotation: null,
      handing_over_to: null,
    },
  };
}

function calls(second) {
  const sums = [0, 1, 2].flatMap((region) =>
    OPERATIONS.map((operation) => ({ region, operation, outcome: "ok", count: 80 + (second % 7) })),
  );
  sums.push({ region: 1, operation: "Encrypt", outcome: "ThrottlingException", count: 9 });
  return { type: "calls", at_ms: second * 1000, lasted_ms: 1000, sums };
}

function* hour() {
  yield { type: "begin", began_ms: Date.now() - HOUR_S * 1000, at_ms: 0, regions: [US, EU, AP] };
  for (let second = 1; second <= HOUR_S; second++) {
    yield calls(second);
    const key = second % KEYS;
    for (const region of [0, 1, 2]) yield saw(second * 1000 + (second % 2), region, key);
  }
  yield { type: "now", at_ms: HOUR_S * 1000 };
}

const server = createServer((request, response) => {
  const write = (event) => response.write(`data: ${JSON.stringify(event)}\n\n`);
  if (request.url === "/events") {
    response.writeHead(200, { "content-type": "text/event-stream" });
    for (const event of hour()) write(event);
    let second = HOUR_S;
    const timer = setInterval(() => {
      second += 1;
      write(calls(second));
      write(saw(second * 1000, second % 3, second % KEYS));
    }, 1000);
    request.on("close", () => clearInterval(timer));
    return;
  }
  const file = request.url === "/" ? "live/index.html" : request.url.replace("/console/", "");
  try {
    const body = readFileSync(new URL(file, PAGE));
    response.writeHead(200, { "content-type": KINDS[extname(file)] }).end(body);
  } catch {
    response.writeHead(404).end("{}");
  }
});
await new Promise((listens) => server.listen(0, "127.0.0.1", listens));

const page = await open("about:blank");
await page.addInitScript(() => {
  globalThis.frames = [];
  const request = requestAnimationFrame.bind(globalThis);
  globalThis.requestAnimationFrame = (draw) =>
    request((time) => {
      const began = performance.now();
      draw(time);
      globalThis.frames.push(performance.now() - began);
    });
});
await page.goto(`http://127.0.0.1:${server.address().port}/`);
await page.locator(".key table").waitFor();
const first = await page.evaluate(() => performance.now());
for (const [words, hash] of [
  ["two minutes", ""],
  ["the hour", "#length=3600000"],
]) {
  await page.evaluate((hash) => {
    location.hash = hash;
    globalThis.frames.length = 0;
  }, hash);
  await page.waitForTimeout((SECONDS * 1000) / 2);
  const frames = (await page.evaluate(() => globalThis.frames)).sort((one, other) => one - other);
  const at = (share) => frames[Math.floor(share * (frames.length - 1))].toFixed(1);
  console.log(`${words}: ${frames.length} frames, median ${at(0.5)} ms, longest ${at(1)} ms`);
}
console.log(`first picture after ${first.toFixed(0)} ms`);
process.exit();
