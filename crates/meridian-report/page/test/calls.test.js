import assert from "node:assert/strict";
import { test } from "node:test";

import { addCalls, bars, bucketWords, lanesOf, tall } from "../calls.js";
import { axis } from "../time.js";

/** Calls of a second, two answered and one refused. */
function add(calls, region, operation, from_ms) {
  const became = { answered: 2, refused: 1, unknown: 0 };
  addCalls(calls, region, operation, { from_ms, to_ms: from_ms + 1000, ...became });
}

const regions = ["b", "a"];

const BUCKET = { at_ms: 1040, answered: 2, refused: 1, unknown: 0 };
const LANE = { region: "eu-west-1", operation: "Decrypt", buckets: [BUCKET] };

test("one refusal can be seen beside a thousand answers", () => {
  assert.ok(tall(1, 1000) > 0.3);
  assert.deepEqual([tall(0, 5), tall(5, 5)], [0, 1]);
});

test("with many operations, a lane is for a whole region", () => {
  const calls = new Map();
  const looked = () => {
    const { bucketMs, lanes } = lanesOf({ calls, regions }, axis(0, 60_000));
    return [bucketMs, ...lanes.map((it) => [it.region, it.operation, it.buckets.length])];
  };
  add(calls, "b", "Encrypt", 2000);
  add(calls, "b", "Encrypt", 90_000);
  add(calls, "a", "Decrypt", 3000);
  assert.deepEqual(looked(), [1000, ["b", "Encrypt", 1], ["a", "Decrypt", 1]]);
  for (let number = 0; number < 9; number++) add(calls, "b", `Other${number}`, 5000);
  assert.deepEqual(looked(), [1000, ["b", undefined, 2], ["a", undefined, 1]]);
});

test("of calls that ended long ago, sums remain", () => {
  const calls = new Map();
  const hours = 3;
  for (let second = 0; second < hours * 3600; second++) add(calls, "a", "Encrypt", second * 1000);
  const looked = (from_ms, to_ms) => {
    const { bucketMs, lanes } = lanesOf({ calls, regions }, axis(from_ms, to_ms));
    return [bucketMs, lanes[0].buckets.reduce((sum, it) => sum + it.answered, 0)];
  };
  const whole = hours * 3_600_000;
  assert.deepEqual(looked(0, whole), [120_000, whole / 500]);
  assert.deepEqual(looked(60_001, 89_999), [10_000, 60]);
  assert.deepEqual(looked(whole - 30_000, whole), [1000, 62]);
  const kept = calls.get("a Encrypt").calls.length;
  assert.ok(kept <= 3601, `${kept} calls are kept`);
});

test("there is no lane where nobody called", () => {
  const calls = new Map();
  for (const operation of ["Encrypt", "Decrypt"]) {
    for (const second of [5, 95]) add(calls, "a", operation, second * 1000);
  }
  assert.deepEqual(lanesOf({ calls, regions }, axis(30_000, 60_000)).lanes, []);
});

test("refused calls hang from the line", () => {
  const { answered, refused, unknown } = bars(LANE, { from_ms: 1000, bucket_ms: 20 });
  assert.match(answered, /^M2\.1 13h\.8v-/);
  assert.match(refused, /^M2\.1 14h\.8v\d/);
  assert.equal(unknown, "");
});

test("a bucket says what became of its calls, and why", () => {
  const refusal = {
    region: "eu-west-1",
    operation: "Decrypt",
    code: "NotFoundException",
    cause: "too early",
  };
  const refusals = [
    { ...refusal, at_ms: 1045 },
    { ...refusal, at_ms: 1060, cause: "later" },
  ];
  assert.deepEqual(bucketWords(LANE, BUCKET, 20, refusals), [
    "Decrypt in eu-west-1",
    "1.040 s, for 20 ms: 2 calls answered and 1 call refused",
    "NotFoundException: too early",
  ]);
});

test("the past of another process hides no calls that came after it", () => {
  const calls = new Map();
  for (const second of [5000, 3000]) add(calls, "a", "Encrypt", second * 1000);
  for (const from_ms of [4_990_000, 3_500_000]) {
    const { lanes } = lanesOf({ calls, regions }, axis(from_ms, 5_010_000));
    assert.equal(lanes[0].buckets.length, 1);
  }
});
