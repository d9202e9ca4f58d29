import assert from "node:assert/strict";
import { test } from "node:test";

import { actions } from "../live/actions.js";

const [US, EU, AP] = ["us-east-1", "eu-west-1", "ap-southeast-2"];
const LIFE = { key: "000000000000/mrk-1", materials: ["aa", "bb"] };
const CURRENT = { id: "aa", state: "CURRENT", held: true };
const WAITS = { id: "bb", state: "PENDING_MULTI_REGION_IMPORT_AND_ROTATION", held: true };

function span(author, news = {}) {
  const snapshot = {
    author,
    spec: "SYMMETRIC_DEFAULT",
    external: true,
    replicas: { [EU]: {} },
    materials: [CURRENT],
    rotation: null,
    handing_over_to: null,
    on_demand_rotations: 0,
    ...news,
  };
  return { state: news.state ?? "Enabled", snapshot };
}

/** What each row says of each choice: nothing if it is possible. */
function rows(us, eu, { life = LIFE, made = [] } = {}) {
  const cluster = { regions: [US, EU, AP] };
  const found = actions(cluster, life, [us, eu, undefined], (id) => made.includes(id));
  const whys = (row) => row.why ?? Object.fromEntries(row.choices.map((it) => [it.where, it.why]));
  return Object.fromEntries(found.map((row) => [row.name, whys(row)]));
}

test("a key that rests can get new material, and cannot rotate without", () => {
  const found = rows(span(true), span(false));
  assert.deepEqual(found["Import new material"], {
    "into every region": undefined,
    [`only into ${US}`]: undefined,
  });
  assert.deepEqual(found.Rotate, { now: "It needs new material first." });
  assert.deepEqual(found["Replicate to"], { [AP]: undefined });
  assert.deepEqual(found["Make primary"], { [EU]: undefined });
  assert.equal(found["Import what is missing"], undefined);
});

test("missing material can be imported only from the page that made it", () => {
  const lacks = span(false, { materials: [CURRENT, { ...WAITS, held: false }] });
  const us = span(true, { materials: [CURRENT, WAITS] });
  const place = `M2 into ${EU}`;
  const missing = (eu, made) => rows(us, eu, { made })["Import what is missing"][place];
  assert.match(missing(lacks, []), /This page did not make M2/);
  assert.equal(missing(lacks, ["bb"]), undefined);
  assert.equal(missing(span(false), ["bb"]), "eu-west-1 has not heard of M2 yet.");
  assert.deepEqual(rows(us, lacks).Rotate, { now: "eu-west-1 has not imported M2 yet." });
});

test("a key that is generated rotates at any time, but not twice at once", () => {
  const generated = { external: false };
  assert.deepEqual(rows(span(true, generated), span(false, generated)).Rotate, { now: undefined });
  const rotating = span(true, { ...generated, rotation: [null, {}] });
  assert.deepEqual(rows(rotating, span(false)).Rotate, { now: "A rotation is under way." });
  assert.equal(rows(rotating, span(false))["Make primary"][EU], "A rotation is under way.");
});

test("a state is named as the reason in the region that has it", () => {
  const found = rows(span(true), span(false, { state: "Disabled" }));
  assert.equal(found["Make primary"][EU], "It is disabled in eu-west-1.");
  assert.deepEqual(found.Enable, { [EU]: undefined });
  const gone = rows(span(true, { state: "PendingReplicaDeletion" }), span(false));
  assert.equal(gone.Disable[US], "It is being deleted in us-east-1.");
  assert.deepEqual(gone["Cancel the deletion"], { [US]: undefined });
});

test("a key of one region has no other one to go to", () => {
  const life = { ...LIFE, key: "000000000000/1234" };
  const alone = rows(span(true, { replicas: {} }), undefined, { life });
  assert.equal(alone["Replicate to"], "It is not a multi-Region key.");
  assert.equal(alone["Make primary"], "It is not a multi-Region key.");
});

test("a key pair does not rotate", () => {
  const pair = { spec: "RSA_2048", external: false };
  assert.match(rows(span(true, pair), span(false, pair)).Rotate.now, /Only symmetric/);
});
