import assert from "node:assert/strict";
import { test } from "node:test";

import { learn, nothing } from "../cluster_state.js";
import { nodesOf } from "../live/nodes.js";
import { between, layout, roomOf, sizeOf } from "../map_layout.js";
import { linkItem } from "../map_shapes.js";
import { scene, sceneWords } from "../scene.js";

const [US, EU, AP] = ["us-east-1", "eu-west-1", "ap-southeast-2"];

/** What the map says while these faults are active. */
function sceneWith(faults, regions = [US, EU, AP]) {
  const known = nothing(regions);
  faults.forEach(({ id, words, ...fault }, at) =>
    learn(known, {
      type: "fault_began",
      at_ms: 1,
      id: id ?? `f${at}`,
      kind: "",
      site: "everywhere",
      fault,
      words: words ?? { effect: Object.keys(fault)[1] },
    }),
  );
  return scene(known, 2);
}

test("a link says what is wrong with it, and in which direction", () => {
  const { links } = sceneWith([
    { link: { from: EU, to: US, both_directions: true }, cut: {} },
    { link: { from: US, to: AP }, delay: { by_ms: 2000 }, words: { effect: "delay (by 2s), 5%" } },
    { link: { from: AP, to: EU }, cut: {}, period_ms: 4000, words: { effect: "cut, on and off" } },
  ]);
  assert.deepEqual(
    links.map(({ words, cut }) => [words, cut]),
    [
      [["cut"], [true, true]],
      [["delay (by 2s), 5% to ap-southeast-2"], [false, false]],
      [["cut, on and off to eu-west-1"], [false, true]],
    ],
  );
});

test("a region says what is wrong in it, and one that is cut off has no links", () => {
  const { regions, links } = sceneWith([
    { region: EU, cut: {} },
    { node: `${US}/2`, crash: {} },
    { link: { from: `${US}/1`, to: `${US}/3` }, lose: {} },
    { calls: { region: AP }, refuse: { code: "ThrottlingException" } },
    { id: "aws-typical-7", region: AP, stale: { by_ms: 500, part: "ALIAS" } },
  ]);
  assert.deepEqual(
    regions.map((it) => it.words),
    [
      ["node 2 crash", "nodes 1 and 3 lose"],
      ["cut"],
      ["requests refuse"],
    ],
  );
  assert.deepEqual(
    links.map((it) => it.cut.every(Boolean)),
    [true, false, true],
  );
});

test("a cut says how many keys wait at it", () => {
  const known = nothing([US, EU, AP]);
  const statuses = { k: { level: "waiting", sentences: [], undelivered: [[EU, US]] } };
  learn(known, { type: "saw", at_ms: 1, region: 0, key: { key: "k", materials: [] }, statuses });
  const words = { effect: "cut" };
  const begin = (id, site, fault) =>
    learn(known, { type: "fault_began", at_ms: 2, id, kind: "", site, fault, words });
  begin("1", { link: [0, 1] }, { link: { from: US, to: EU, both_directions: true }, cut: {} });
  assert.deepEqual(scene(known, 3).links[0].words, ["cut", "1 key waiting"]);
  begin("2", { around: 1 }, { region: EU, cut: {} });
  const { regions, links } = scene(known, 3);
  assert.deepEqual([regions[1].words, links[0].words], [["cut", "1 key waiting"], []]);
});

test("what is true of all of many links is said once", () => {
  const regions = ["a", "b", "c", "d"];
  const pairs = regions.flatMap((from, at) => regions.slice(at + 1).map((to) => [from, to]));
  const slow = pairs.map(([from, to]) => ({
    link: { from, to, both_directions: true },
    delay: { by_ms: 200, distribution: "LOG_NORMAL" },
    words: { effect: "delay (by 200ms, distribution log normal)", brief: "delay (by 200ms)" },
  }));
  const cut = { link: { from: "a", to: "b", both_directions: true }, cut: {} };
  assert.equal(
    sceneWords(sceneWith([...slow, cut], regions)),
    "every link: delay (by 200ms); a – b: cut",
  );
  assert.equal(sceneWords(sceneWith([], regions)), "");
});

test("regions have places of their own on the map", () => {
  for (let count = 1; count <= 15; count++) {
    const { places, radius, width, height } = layout(count, 330);
    for (const [at, one] of places.entries()) {
      assert.ok(one.x - radius >= 0 && one.x + radius <= width, `${count}: x`);
      assert.ok(one.y - radius >= 0 && one.y + radius <= height, `${count}: y`);
      for (const other of places.slice(at + 1)) {
        const apart = Math.hypot(one.x - other.x, one.y - other.y);
        assert.ok(apart > 2 * radius + 4, `${count} regions: ${apart} apart`);
      }
    }
  }
  assert.deepEqual(between({ x: 0, y: 0 }, { x: 10, y: 20 }, 0.5), { x: 5, y: 10 });
});

test("the label of a link does not lie on another link", () => {
  for (const [count, width] of [[3, 330], [4, 294], [4, 330], [4, 520], [5, 520]]) {
    const { places, radius } = layout(count, width);
    const links = places.flatMap((from, at) => places.slice(at + 1).map((to) => [from, to]));
    for (const [at, ends] of links.entries()) {
      const others = links.toSpliced(at, 1);
      const taken = places.map((it) => roomOf(it, radius));
      const cut = { words: ["cut", "1 key waiting"], cut: [true, true] };
      const { middle, lines } = linkItem(cut, ends, radius, taken, others);
      assert.equal(lines[0], "cut");
      const size = sizeOf(lines);
      const isCovered = ({ x, y }) =>
        Math.abs(x - middle.x) < size.width / 2 && Math.abs(y - middle.y) < size.height / 2;
      const points = (link) => Array.from({ length: 100 }, (_, it) => between(...link, it / 100));
      assert.ok(!others.flatMap(points).some(isCovered), `link ${at} of ${count} regions`);
    }
  }
});

test("a node is behind if it lacks what another one had a while ago", () => {
  const node = (id, applied_index) => ({
    id,
    applied_index,
    reachable: applied_index !== undefined,
  });
  const region = { region: US, leader: 1, nodes: [node(1, 90), node(2, 70), node(3)] };
  assert.deepEqual(
    nodesOf(region, 80).map((it) => it.told),
    [
      "Node us-east-1/1 is the leader",
      "Node us-east-1/2 is a follower, 10 entries behind",
      "Node us-east-1/3 is down",
    ],
  );
});
