import assert from "node:assert/strict";
import { test } from "node:test";

import { moved, nearest } from "../cursor.js";

const span = (from_ms, to_ms) => ({ from_ms, to_ms });
const ROWS = [[], [span(0, 10), span(20, 30)], [span(5, 6), span(28, 40), span(50, 60)]];

test("the pointer finds what is near, and nothing in the open", () => {
  assert.equal(nearest(ROWS[2], 30), 1);
  assert.equal(nearest(ROWS[2], 8, 3), 0);
  assert.equal(nearest(ROWS[2], 15, 3), -1);
});

test("keys lead through the items, past empty rows, and stop at the ends", () => {
  const walk = (...keys) => keys.reduce((cursor, key) => moved(ROWS, cursor, key), undefined);
  assert.deepEqual(walk("ArrowRight"), { row: 1, item: 0 });
  assert.deepEqual(walk("ArrowDown"), { row: 1, item: 0 });
  assert.deepEqual(walk("End", "ArrowRight"), { row: 1, item: 1 });
  assert.deepEqual(walk("End", "ArrowDown"), { row: 2, item: 1 });
  assert.deepEqual(walk("End", "ArrowDown", "End", "ArrowDown"), { row: 2, item: 2 });
  assert.deepEqual(walk("Home", "ArrowUp"), { row: 1, item: 0 });
  assert.deepEqual(moved(ROWS, { row: 3, item: 0 }, "ArrowUp"), { row: 1, item: 0 });
  assert.equal(walk("a"), undefined);
  assert.equal(moved([[], []], undefined, "Home"), undefined);
});
