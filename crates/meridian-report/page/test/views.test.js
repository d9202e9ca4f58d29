import assert from "node:assert/strict";
import { test } from "node:test";

import { fitted } from "../activity.js";
import { learn, nothing } from "../cluster_state.js";
import { withoutRepeats } from "../keys.js";
import { NEW_EVENTS_MAX, followHistory } from "../live/history.js";
import { allPages, keyEntries } from "../live/key_index.js";
import { FAILED_MAX, SUCCEEDED_MAX, filtered, merged } from "../live/request_log.js";
import { parseContext } from "../live/round_trip.js";

const [US, EU] = ["us-east-1", "eu-west-1"];
const KEY = "111122223333/mrk-1";

function cluster(...events) {
  const known = nothing();
  learn(known, { type: "begin", began_ms: 0, at_ms: 0, regions: [US, EU] });
  for (const event of events) learn(known, event);
  return known;
}

const saw = (key, aliases) => ({
  type: "saw",
  at_ms: 1,
  region: 0,
  key: { key, aliases, materials: [], state: "Enabled" },
});
const record = (time_ms, more) => ({ id: `r${time_ms}`, time_ms, result: "ok", ...more });

test("requests are kept once, newest first, and successful ones do not evict failed ones", () => {
  const first = merged([], [record(1, { result: "X" }), record(3)]);
  assert.equal(merged(first, [record(3)]), first);
  assert.deepEqual(
    merged(first, [record(2), record(3)]).map((it) => it.time_ms),
    [3, 2, 1],
  );
  const many = (from, more) => Array.from({ length: 9000 }, (_, at) => record(from + at, more));
  const flooded = merged(first, many(10));
  assert.deepEqual([flooded.length, flooded.at(-1).result], [SUCCEEDED_MAX + 1, "X"]);
  assert.equal(merged(flooded, many(10_000, { result: "X" })).length, SUCCEEDED_MAX + FAILED_MAX);
});

test("requests are filtered by words, alias, region and result", () => {
  const key_arn = `arn:aws:kms:${US}:111122223333:key/mrk-1`;
  const records = [
    record(1, { operation: "Encrypt", region: US, key_arn, encryption_context: { a: "B" } }),
    record(2, { operation: "Decrypt", region: EU, result: "X", reason: { text: "a policy" } }),
    record(3, { operation: "WatchKeySet", region: US, client: "cli", lookup: true }),
  ];
  const known = cluster(saw(KEY, ["alias/orders"]));
  const found = (filters) => filtered(records, filters, known).map((it) => it.time_ms);
  assert.deepEqual(found({}), [1, 2]);
  assert.deepEqual(found({ showsOwnReads: true, region: US }), [1, 3]);
  assert.deepEqual(found({ filter: "ORDERS a=b" }), [1]);
  assert.deepEqual(found({ filter: "crypt -policy" }), [1]);
  assert.deepEqual(found({ result: "failed" }), [2]);
});

test("the history is read anew after many events, however long the retained part is", async () => {
  const stop = new AbortController();
  const known = nothing();
  const [lastIds, sizes] = [[], []];
  const line = (it) => `id: 1\ndata: ${JSON.stringify(it)}\n\n`;
  const keys = (name, length) => Array.from({ length }, (_, at) => saw(`${name}/${at}`));
  const retained = NEW_EVENTS_MAX + 500;
  const begin = { type: "begin", at_ms: 0, regions: [US] };
  const events = [
    begin,
    ...keys("old", retained),
    { type: "now" },
    ...keys("new", 3 * NEW_EVENTS_MAX),
  ];
  const open = async (_, lastId) => {
    sizes.push(known.keys.size);
    if (lastIds.push(lastId) === 3) stop.abort();
    return new Response(events.map(line).join(""));
  };
  const take = (batch) => batch.forEach((it) => learn(known, it.data));
  await followHistory(open, take, assert.ok, stop.signal);
  assert.deepEqual(lastIds, [undefined, undefined, undefined]);
  for (const size of sizes.slice(1)) {
    const added = size - retained;
    assert.ok(added >= NEW_EVENTS_MAX && added < NEW_EVENTS_MAX + 100, `${added} keys were added`);
  }
});

test("listed keys join those of the events, but a deleted key does not come back", () => {
  const gone = { type: "gone", at_ms: 2, region: 0, key: "1/gone" };
  const known = cluster(saw(KEY, ["alias/z"]), saw("1/gone"), saw("1/bare"), gone);
  const listed = [
    { key: KEY, region: EU, aliases: ["alias/y"] },
    { key: "1/gone", region: US, aliases: [] },
    { key: "1/more", region: US, aliases: ["alias/a"] },
  ];
  assert.deepEqual(
    keyEntries(known, listed).map((it) => [it.key, ...it.aliases, ...it.regions.keys()]),
    [
      ["1/more", "alias/a", US],
      [KEY, "alias/z", "alias/y", US, EU],
      ["1/bare", US],
    ],
  );
});

test("all pages of a list are read", async () => {
  const call = async ({ Marker }) =>
    Marker === "m"
      ? { Keys: [2], Truncated: false }
      : { Keys: [1], Truncated: true, NextMarker: "m" };
  assert.deepEqual(await allPages(call, "Keys", 1), [1, 2]);
});

test("an encryption context is pairs or JSON", () => {
  assert.equal(parseContext(" "), undefined);
  assert.deepEqual(parseContext("a=1, b = x=y"), { a: "1", b: "x=y" });
  assert.deepEqual(parseContext('{"a": "1,2"}'), { a: "1,2" });
  for (const text of ["a", "=1", "a=1,", "{a"])
    assert.throws(() => parseContext(text), SyntaxError);
});

test("the timeline fits recent activity unless the user has zoomed", () => {
  const sums = [{ region: 0, operation: "Encrypt", outcome: "ok", count: 1 }];
  const calls = (at_ms) => ({ type: "calls", at_ms, lasted_ms: 2000, sums });
  const known = cluster(calls(1000), calls(301_000), calls(321_000));
  assert.deepEqual(fitted(known, {}), { to: undefined, length: 22_500 });
  known.toMs = 900_000;
  assert.deepEqual(fitted(known, {}), { to: 323_000, length: 24_500 });
  assert.deepEqual(fitted(known, { length: 5000 }), { to: undefined, length: 5000 });
  learn(known, { type: "fault_began", at_ms: 880_000, id: "1", site: "everywhere", fault: {} });
  assert.deepEqual(fitted(known, {}), { to: undefined, length: 21_500 });
});

test("a bar does not repeat the labels of the one before", () => {
  const labels = [["M1", "primary"], [], ["M1", "primary"], ["M1", "lagging"], ["M2", "primary"]];
  assert.deepEqual(withoutRepeats(labels), [
    ["M1", "primary"],
    [],
    [],
    ["lagging"],
    ["M2", "primary"],
  ]);
});
