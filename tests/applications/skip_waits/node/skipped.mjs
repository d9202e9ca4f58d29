// Waits that are skipped. In real time they take hours.
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { once } from "node:events";
import http from "node:http";
import { test } from "node:test";
import timers from "node:timers";
import { setInterval as every, setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { KMS } from "@aws-sdk/client-kms";
import app from "./app.cjs";

const MINUTE = 60_000;
const realStart = Date.now();

async function waitForKms(minutes) {
  await app.currentMaterial();
  await sleep(minutes * MINUTE);
}

test("timers fire in order, each at its time", async () => {
  const start = Date.now();
  const fired = [];
  const record = (name) => fired.push(`${name} ${Math.round((Date.now() - start) / MINUTE)}`);
  const signal = AbortSignal.timeout(5 * MINUTE);
  signal.onabort = () => record("signal");
  const interval = setInterval(record, 4 * MINUTE, "interval");
  const refreshed = timers.setTimeout(record, 6 * MINUTE, "refreshed");
  const cleared = setTimeout(record, 7 * MINUTE, "cleared");
  await waitForKms(3);
  refreshed.refresh();
  clearTimeout(cleared);
  await waitForKms(7);
  clearInterval(interval);
  assert.deepEqual(fired, ["interval 4", "signal 5", "interval 8", "refreshed 9"]);
});

test("an interval polls", async () => {
  let polls = 0;
  await app.currentMaterial();
  for await (const poll of every(10 * MINUTE, app.currentMaterial)) {
    await poll();
    if (++polls === 5) break;
  }
});

test("a date is still a date", () => {
  class Day extends Date {}
  assert(new Day() instanceof Day && structuredClone(new Date()) instanceof Date);
  assert.equal(new Date().constructor, Date);
  assert.equal(new Date(5).getTime(), 5);
  assert(Date.parse(Date()) > realStart + 50 * MINUTE);
});

test("a signature has the real time", async () => {
  const requestHandler = { handle: ({ headers }) => Promise.reject(Error(headers["x-amz-date"])) };
  const client = new KMS({ region: "us-east-1", requestHandler });
  const { message } = await client.listKeys({}).catch((error) => error);
  const signed = Date.parse(message.replace(/(....)(..)(..T..)(..)/, "$1-$2-$3:$4:"));
  assert(Math.abs(signed - realStart) < 5 * MINUTE, message);
});

test("a parent's timeout ends a child that waits for KMS", async () => {
  const start = Date.now();
  const child = promisify(execFile)("node", ["child.cjs", 60 * MINUTE], { timeout: 10 * MINUTE });
  await assert.rejects(child, { killed: true });
  assert(Date.now() - start < 20 * MINUTE);
});

test("a synchronous child waits for KMS", async () => {
  await waitForKms(1);
  const start = Date.now();
  execFileSync("node", ["child.cjs", 10 * MINUTE]);
  assert(Date.now() - start >= 10 * MINUTE);
});

test("a server in this process waits for KMS", async () => {
  const server = http.createServer((_, response) => waitForKms(10).then(() => response.end()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const request = http.get({ host: "127.0.0.1", port: server.address().port, agent: false });
  const [response] = await once(request, "response");
  response.resume();
  server.close();
});
