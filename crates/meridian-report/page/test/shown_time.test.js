import assert from "node:assert/strict";
import { test } from "node:test";

import { parsed } from "../look.js";
import { panned, zoomed } from "../shown_time.js";

const cluster = { fromMs: 1000, toMs: 9000 };

test("zooming leaves the moment under the pointer where it is", () => {
  assert.deepEqual(zoomed(cluster, {}, 0.5, 3000), { length: 4000, to: 6000 });
  const closest = { length: 100, to: 3050 };
  assert.deepEqual(zoomed(cluster, closest, 0.5, 3000), closest);
});

test("moving aside stops at the beginning, and follows the newest moment at the end", () => {
  const look = { length: 2000, to: 4000 };
  assert.deepEqual(
    [-2, 0.5, 3].map((share) => panned(cluster, look, share).to),
    [3000, 5000, undefined],
  );
});

test("what is no time in an address is left out", () => {
  const { at, to, length } = parsed("at=noon&to=1e99&length=500");
  assert.deepEqual([at, to, length], [undefined, undefined, 500]);
});
