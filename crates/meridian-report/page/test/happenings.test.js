import assert from "node:assert/strict";
import { test } from "node:test";

import { learn, nothing } from "../cluster_state.js";
import { causeOf, differences, happenings, meanwhile, sentence } from "../happenings.js";
import { withDelays } from "../keys.js";

const [US, EU] = ["us-east-1", "eu-west-1"];
const KEY = "111122223333/mrk-1";
const ARN = `arn:aws:kms:${EU}:111122223333:key/mrk-1`;
const PENDING = "PENDING_MULTI_REGION_IMPORT_AND_ROTATION";
const ALL = { before: 50, after: 50 };

const material = (id, state, held = true) => ({ id, state, held, expires: null });

function snapshot(news) {
  return {
    key: KEY,
    author: true,
    primary: US,
    external: true,
    enabled: true,
    state: "Enabled",
    aliases: ["alias/orders"],
    replicas: { [EU]: {} },
    materials: [material("aa", "CURRENT")],
    rotation: null,
    handing_over_to: null,
    on_demand_rotations: 0,
    version: { epoch: 0, number: 1 },
    ...news,
  };
}

/** A cluster with a key in two regions, which changes so: time, region, what is new, changes. */
function cluster(...events) {
  const known = nothing();
  learn(known, { type: "begin", began_ms: 0, at_ms: 1, regions: [US, EU] });
  learn(known, { type: "saw", at_ms: 1, region: 0, key: snapshot({}) });
  learn(known, { type: "saw", at_ms: 1, region: 1, key: snapshot({ author: false }) });
  for (const event of events) {
    if (!Array.isArray(event)) learn(known, event);
    else {
      const [at_ms, region, news, ...changes] = event;
      const key = snapshot({ author: !region, ...news });
      learn(known, { type: "saw", at_ms, region, key, changes });
    }
  }
  return known;
}

const DISABLED = [{ enabled: false, state: "Disabled" }, { type: "DisableKey" }];
const ENABLED = [{}, { type: "EnableKey" }];

const told = (known) => happenings(known, Infinity, ALL).map((it) => sentence(known, it));
const cut = { link: { from: US, to: EU, both_directions: true }, cut: {} };
const began = {
  type: "fault_began",
  id: "7",
  kind: "link cut",
  site: { link: [0, 1] },
  fault: cut,
  words: { place: `${US} ↔ ${EU}`, effect: "cut" },
};

const explained = (cause, ...faults) => ({ explanation: { cause, faults, key: KEY } });

test("a rotation is told as its calls and what came of them", () => {
  const both = [material("aa", "CURRENT"), material("bb", PENDING)];
  const change = (type) => ({ type, material: "bb" });
  const known = cluster(
    [10, 0, { materials: both }, change("ImportKeyMaterial")],
    [11, 1, { materials: [both[0], material("bb", PENDING, false)] }],
    [12, 1, { materials: both }, change("ImportKeyMaterial")],
    [13, 0, {}, change("MaterialReady")],
    [14, 0, {}, change("RotateKeyOnDemand")],
    [15, 0, {}, change("MaterialCurrent")],
  );
  assert.deepEqual(told(known), [
    "us-east-1 switched orders to M2",
    "us-east-1 started rotating orders",
    "us-east-1 received every region's acknowledgement of M2 of orders",
    "eu-west-1 imported M2 of orders",
    "us-east-1 imported M2 of orders",
  ]);
});

test("what was there when the events began is no news, and a replica that goes is", () => {
  const known = cluster({ type: "gone", at_ms: 5, region: 1, key: KEY });
  assert.deepEqual(told(known), ["orders was deleted from eu-west-1"]);
});

test("a refusal leads to the change of its key, and to the faults that were there", () => {
  const refused = { type: "refused", region: 1, operation: "Encrypt", code: "DisabledException" };
  const known = cluster(
    { ...began, at_ms: 5 },
    [6, 1, ...DISABLED],
    { ...refused, at_ms: 8, message: `${ARN} is disabled.`, ...explained("key_disabled") },
    { ...refused, at_ms: 9, message: `${ARN} is disabled.`, ...explained("key_disabled") },
    { type: "fault_ended", at_ms: 2005, id: "7", struck: 1 },
  );
  assert.deepEqual(told(known), [
    "us-east-1 ↔ eu-west-1: fault ended after 2.0 s",
    "Encrypt in eu-west-1 failed at least 2 times: DisabledException: orders is disabled.",
    "eu-west-1 disabled orders",
    "us-east-1 ↔ eu-west-1: cut for 2.0 s",
  ]);
  const [, refusal] = happenings(known, Infinity, ALL);
  assert.equal(sentence(known, causeOf(known, refusal)), "eu-west-1 disabled orders");
  const [fault] = meanwhile(known, refusal);
  assert.equal(sentence(known, fault), "us-east-1 ↔ eu-west-1: cut for 2.0 s");
});

test("a call that a fault refuses has that fault as its cause", () => {
  const calls = { region: US, operation: "CreateKey" };
  const fault = { calls, refuse: { code: "ThrottlingException" }, first: 1 };
  const refused = { type: "refused", region: 0, operation: "CreateKey", message: "Rate exceeded" };
  const known = cluster(
    { type: "fault_began", at_ms: 5, id: "8", kind: "calls refuse", site: { region: 0 }, fault },
    { ...refused, at_ms: 6, code: "ThrottlingException", ...explained("injected_fault", "8") },
    { ...refused, at_ms: 7, code: "ValidationException" },
  );
  const [rule, throttled] = happenings(known, Infinity, ALL);
  assert.equal(causeOf(known, throttled).fault.id, "8");
  assert.equal(causeOf(known, rule), undefined);
});

test("two moments are compared by what is different in the end", () => {
  const known = cluster(
    [10, 1, ...DISABLED],
    [20, 1, ...ENABLED],
    [30, 1, ...DISABLED],
  );
  const changed = (from, to) => differences(known, from, to).map((it) => it.changed);
  assert.deepEqual(changed(5, 35), [[], ["eu-west-1 disabled orders"]]);
  assert.deepEqual(changed(5, 25), [[], []]);
});

test("only what is near a moment is told, however much there is", () => {
  const changes = Array.from({ length: 40 }, (_, at) => [10 + at, 0, ...(at % 2 ? ENABLED : DISABLED)]);
  const near = happenings(cluster(...changes), 20, { before: 2, after: 1 });
  assert.deepEqual(
    near.map((it) => it.at_ms),
    [21, 20, 19],
  );
});

const refusal = (at_ms, code, message) => ({
  type: "refused",
  at_ms,
  region: 1,
  operation: "Encrypt",
  code,
  message,
});

function because(known) {
  const refused = happenings(known, Infinity, ALL).find((it) => it.type === "refused");
  return sentence(known, causeOf(known, refused));
}

test("a long run of refusals is the same from every moment, and a new one begins each minute", () => {
  const message = "Alias arn:aws:kms:eu-west-1:111122223333:alias/orders-database is not found.";
  const each100Ms = Array.from({ length: 700 }, (_, at) => 10 + 100 * at);
  const known = cluster(...each100Ms.map((ms) => refusal(ms, "NotFoundException", message)));
  for (const ms of [10, 30_000, Infinity]) {
    const runs = happenings(known, ms, ALL).map((it) => [it.at_ms, it.times]);
    assert.deepEqual(runs.flat(), [60_010, 100, 10, 600]);
  }
  assert.match(told(known)[0], /Alias orders-database is not found/);
});

test("a call that is refused before the change is noticed leads to it all the same", () => {
  const disabled = [60, 1, ...DISABLED];
  const known = cluster({ ...refusal(10, "DisabledException", ""), ...explained("key_disabled") }, disabled);
  assert.equal(because(known), "eu-west-1 disabled orders");
});

test("a key that is not found leads to the replica that is on its way", () => {
  const missed = refusal(30, "NotFoundException", `Key '${ARN}' does not exist`);
  const known = cluster([20, 0, {}, { type: "ReplicateKey", to: EU }], { ...missed, ...explained("key_not_replicated") });
  assert.equal(because(known), "us-east-1 replicated orders to eu-west-1");
});

test("how a key was when the events of another process began is no change", () => {
  const key = snapshot({ key: "111122223333/mrk-2" });
  assert.deepEqual(told(cluster({ type: "saw", at_ms: 50, region: 1, key, earlier: true })), []);
});

test("a hand-over that lies between two looks is told, the cause before its effect", () => {
  const moved = { primary: EU, replicas: { [US]: {} } };
  const known = cluster(
    [10, 1, { ...moved, author: true }, { type: "BecamePrimary" }],
    [10, 0, { ...moved, author: false }, { type: "UpdatePrimaryRegion", to: EU }],
  );
  assert.deepEqual(told(known), [
    "eu-west-1 became the primary region of orders",
    "us-east-1 started changing the primary region of orders to eu-west-1",
  ]);
});

test("of what another node tells again, only the difference is news", () => {
  const again = (at_ms, news, ...changes) => {
    return { type: "saw", at_ms, region: 0, key: snapshot(news), changes, earlier: true };
  };
  const gone = { type: "gone", at_ms: 50, region: 0, key: "111122223333/mrk-2" };
  const known = cluster(again(50, {}), gone, again(60, ...DISABLED));
  assert.deepEqual(told(known), ["us-east-1 disabled orders"]);
});

test("a key that a region has lost while nobody heard of it is gone from there", () => {
  const only = (region, keys) => ({ type: "has_only", at_ms: 50, region, keys });
  const known = cluster(only(0, [snapshot({}).key]), only(1, []));
  assert.deepEqual(told(known), ["orders was deleted from eu-west-1"]);
});

test("a region is behind from a change until it hears of it, unless that is very soon", () => {
  const version = (number) => ({ version: { epoch: 0, number } });
  const known = cluster(
    [10, 0, version(2)],
    [12, 1, version(2)],
    [30, 0, version(3)],
    [70, 1, version(3)],
  );
  const behind = (spans) => spans.filter((it) => it.isBehind).map((it) => [it.from_ms, it.to_ms]);
  assert.deepEqual(withDelays(known.keys.get(KEY), 5, 100).map(behind), [[], [[30, 70]]]);
});

test("an error without a message is explained by its reason, or ends with its code", () => {
  const bare = refusal(10, "InvalidCiphertextException", "");
  const start = "Encrypt in eu-west-1 failed: InvalidCiphertextException";
  assert.deepEqual(told(cluster(bare)), [start]);
  const reason = { kind: "encryption_context", text: "The context differs." };
  assert.deepEqual(told(cluster({ ...bare, reason })), [`${start}: The context differs.`]);
});

test("two ARNs in an error never get the same name", () => {
  const shown = (other) => {
    const [text] = told(cluster(refusal(10, "IncorrectKeyException", `${ARN}, not ${other}.`)));
    return text.split("IncorrectKeyException: ")[1];
  };
  assert.equal(shown(ARN.replace(EU, US)), `orders in ${EU}, not orders in ${US}.`);
  assert.equal(shown(ARN.replace("key/mrk-1", "alias/notes")), "orders, not notes.");
  const alias = ARN.replace("key/mrk-1", "alias/orders");
  for (const other of [alias, alias.replace("1111", "9999"), ARN.replace("aws", "aws-cn")]) {
    assert.equal(shown(other), `${ARN}, not ${other}.`);
  }
});
