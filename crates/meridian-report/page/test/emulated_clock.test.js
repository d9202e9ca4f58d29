import assert from "node:assert/strict";
import { test } from "node:test";

import { originMs } from "../cluster_state.js";
import { furthestAhead, parseDuration } from "../live/clock_controls.js";
import { emulatedClock } from "../live/emulated_clock.js";
import { waitsOf } from "../live/key_waits.js";
import { axis, ticks } from "../time.js";
import { countdown } from "../words.js";

const [US, EU] = ["us-east-1", "eu-west-1"];
const DAY_MS = 86_400_000;
const status = (region, clock_offset_ms, reachable = true) => ({
  region,
  clock_offset_ms,
  nodes: [{ reachable }],
});

/** A clock of an idle cluster whose machine's date is 5,000 ms. */
function connected(response = {}) {
  const seen = { skippedMs: 0, times: [], errors: [] };
  const api = {
    async administer(method, _path, body) {
      if (method === "GET") return [status(US, seen.skippedMs)];
      seen.skippedMs += body.milliseconds;
      return response;
    },
    async open() {
      const ms = seen.skippedMs;
      const now = { type: "now", at_ms: ms, date_ms: 5000 + ms, skipped_ms: ms };
      return new Response(`data: {"type":"begin"}\n\nid: 1\ndata: ${JSON.stringify(now)}\n\n`);
    },
  };
  const act = (_what, run) => run().catch((error) => seen.errors.push(error.message));
  return { seen, clock: emulatedClock({ api, act, onTime: (ms) => seen.times.push(ms) }) };
}

test("a duration needs units", () => {
  const valid = ["500ms", "1.5s", " 1h 30m ", "2 min", "7d"];
  assert.deepEqual(valid.map(parseDuration), [500, 1500, 5_400_000, 120_000, 7 * DAY_MS]);
  for (const text of ["", "10", "-1s", "0s", "1month", "1m30", `${"9".repeat(20)}d`]) {
    assert.equal(parseDuration(text), undefined, text);
  }
});

test("a countdown has at most two units", () => {
  const words = [1, 59_001, 590_000, 3_661_000, 400 * DAY_MS].map(countdown);
  assert.deepEqual(words, ["1 s", "1 min", "9 min 50 s", "1 h 1 min", "400 d"]);
});

test("an axis over skipped days has round marks", () => {
  const words = ticks(axis(0, 30 * DAY_MS)).map((it) => it.words);
  assert.deepEqual(words.slice(0, 3), ["0 d", "5 d", "10 d"]);
});

test("the date follows another client's skip, whatever the browser's clock says", async (t) => {
  t.mock.method(Date, "now", () => 77);
  const { clock, seen } = connected();
  await clock.setRegions([status(US, 0)]);
  assert.equal(furthestAhead(clock), undefined);
  seen.skippedMs = 60_000;
  const regions = [status(US, 60_000), status(EU, 0, false)];
  await clock.setRegions(regions);
  await clock.setRegions(regions);
  assert.deepEqual(seen.times, [60_000]);
  assert.deepEqual([US, EU].map(clock.dateMs), [65_000, undefined]);
  assert.equal(furthestAhead(clock).words, "1 min ahead");
  await clock.setRegions([status(US, 60_000), status(EU, DAY_MS)]);
  assert.equal(furthestAhead(clock).words, `1 d ahead in ${EU}`);
});

test("a double click skips once, and an incomplete skip is an error", async () => {
  const { clock, seen } = connected({ incomplete: `${EU} has no leader` });
  await Promise.all([clock.skip(1499.2), clock.skip(1499.2)]);
  assert.deepEqual(seen.times, [1500]);
  assert.match(seen.errors.join(), /has not caught up: eu-west-1 has no leader$/);
});

test("times of day go back with the date after a reset", () => {
  assert.equal(originMs({ beganMs: 9000, now: { at_ms: 5000, date_ms: 14_001 } }), 9000);
  assert.equal(originMs({ beganMs: 9000, now: { at_ms: 5000, date_ms: 10_000 } }), 5000);
  assert.equal(originMs({ beganMs: 9000 }), 9000);
});

test("each wait ends by the clock of its region", () => {
  const spans = [{ snapshot: { rotation_ends: 7 } }, { snapshot: { creating_until: 9 } }];
  assert.deepEqual(waitsOf([US, EU, "sa-east-1"], spans), [
    { name: "Rotation", region: US, endsMs: 7 },
    { name: `Replica creation in ${EU}`, region: EU, endsMs: 9 },
  ]);
});
