import assert from "node:assert/strict";
import { test } from "node:test";

import { faultsAt, keyAt, learn, nothing } from "../cluster_state.js";
import { found } from "../find.js";
import { verdict } from "../live/headline.js";
import { matrix } from "../material.js";
import { scene } from "../scene.js";

const PENDING = "PENDING_MULTI_REGION_IMPORT_AND_ROTATION";
const KEY = "111122223333/mrk-1";

/** A key in two regions, the second of which may lack its new material. */
function cluster({ held, reported, state = PENDING }) {
  const known = nothing(["us-east-1", "eu-west-1"]);
  const snapshot = (author, number, materials) => ({
    key: KEY,
    author,
    state: "Enabled",
    version: { epoch: 1, number },
    replicas: { "eu-west-1": { epoch: 1, number: 1 } },
    reported: { "eu-west-1": reported ? ["aa", "bb"] : ["aa"] },
    materials,
    rotation: null,
    handing_over_to: null,
    external: true,
  });
  const material = (id, held, state) => ({ id, held, state });
  const old = material("aa", true, "CURRENT");
  const here = snapshot(true, 2, [old, material("bb", true, state)]);
  const there = snapshot(false, 2, [old, material("bb", held, state)]);
  learn(known, { type: "saw", at_ms: 5, region: 0, key: here });
  learn(known, { type: "saw", at_ms: 7, region: 1, key: there });
  const life = known.keys.get(KEY);
  return { known, life, spans: keyAt(life, 8) };
}

test("the table says which region lacks a material", () => {
  const { life, spans } = cluster({ held: false });
  assert.deepEqual(
    matrix(life, spans).map((row) => [row.name, ...row.cells]),
    [
      ["M1", "has", "has"],
      ["M2", "has", "missing"],
    ],
  );
});

test("the table marks an import until the primary has its acknowledgement", () => {
  for (const [reported, expected] of [[false, "unacknowledged"], [true, "has"]]) {
    const { known, life, spans } = cluster({ held: true, reported });
    assert.deepEqual(
      matrix(life, spans, known.regions).map((row) => row.cells),
      [["has", "has"], ["has", expected]],
    );
  }
});

test("the headline has the first sentence of a key at any moment, and a cross only for a problem", () => {
  const { known } = cluster({ held: true });
  for (const [at, level] of ["waiting", "problem", "ok"].entries()) {
    const statuses = { [KEY]: { level, sentences: [`It is ${level}.`, "More."] } };
    learn(known, { type: "now", at_ms: 10 + at, statuses });
  }
  const headlines = [9, 10, 11, 12].map((ms) => verdict(known, ms, true));
  assert.deepEqual(
    headlines.map(({ good, words }) => [good, words]),
    [
      [true, "All regions are in sync"],
      [undefined, "mrk-1: It is waiting."],
      [false, "mrk-1: It is problem."],
      [true, "All regions are in sync"],
    ],
  );
});

test("a fault that begins again at once goes on, and one that ended is gone", () => {
  const known = nothing(["a", "b"]);
  const began = {
    type: "fault_began",
    id: "1",
    kind: "link cut",
    site: { link: [0, 1] },
    fault: {},
  };
  learn(known, { ...began, at_ms: 1 });
  learn(known, { type: "fault_ended", at_ms: 3, id: "1", struck: 2 });
  learn(known, { ...began, at_ms: 3 });
  learn(known, { type: "fault_ended", at_ms: 5, id: "1", struck: 1 });
  const [fault, ...others] = known.faults;
  assert.deepEqual([fault.struck, others.length], [3, 0]);
  assert.deepEqual(
    [0, 4, 5].map((ms) => faultsAt(known, ms).length),
    [0, 1, 0],
  );
  // One with the same ID that does something else takes its place.
  learn(known, { ...began, fault: { cut: {} }, at_ms: 5 });
  assert.equal(known.faults.length, 2);
});

test("a key whose replica has lost its material is stuck, and found by any of its names", () => {
  const { known, life, spans } = cluster({ held: true, reported: true, state: "NON_CURRENT" });
  assert.deepEqual(found(known, "stuck", 8), []);
  const { snapshot } = spans[1];
  const [current, old] = snapshot.materials;
  const materials = [{ ...current, held: false, expires: Date.UTC(2027, 0, 2, 3, 4) }, old];
  const key = { ...snapshot, state: "PendingImport", materials, aliases: ["alias/a", "alias/b"] };
  const statuses = { [KEY]: { level: "problem", sentences: [] } };
  learn(known, { type: "saw", at_ms: 9, region: 1, key, statuses });
  assert.deepEqual(found(known, "stuck alias/b", 9), [life]);
  assert.deepEqual(matrix(life, keyAt(life, 9))[0].notes, [[], ["expired 2027-01-02 03:04 UTC"]]);
});

test("a region that has not heard of a rotation shows its own state of a material", () => {
  const { life, spans } = cluster({ held: true, state: "PENDING_ROTATION" });
  spans[0].snapshot.materials = [{ id: "aa", held: true, state: "NON_CURRENT" }];
  assert.deepEqual(matrix(life, spans)[0].notes, [[], ["current here"]]);
});

test("old materials share a row, but for those of which there is something to say", () => {
  const { life, spans } = cluster({ held: true });
  life.materials = ["a", "b", "c", "d", "e"];
  for (const { snapshot } of spans) {
    const stateOf = (id) => (id === "e" ? "CURRENT" : "NON_CURRENT");
    snapshot.materials = life.materials.map((id) => ({ id, held: true, state: stateOf(id) }));
  }
  spans[1].snapshot.materials[1].held = false;
  assert.deepEqual(
    matrix(life, spans).map((row) => [row.name, ...row.cells]),
    [
      ["3 older", "has", "has"],
      ["M2", "has", "missing"],
      ["M5", "has", "has"],
    ],
  );
});

test("on the map, a region that cannot use a key has no material and no colour", () => {
  const { known, life, spans } = cluster({ held: true });
  const key = { ...spans[1].snapshot, state: "Disabled" };
  learn(known, { type: "saw", at_ms: 9, region: 1, key });
  assert.deepEqual(
    scene(known, 9, life).regions.map((it) => [it.material, it.colour]),
    [
      ["M1", "m0"],
      [null, "none"],
    ],
  );
});
