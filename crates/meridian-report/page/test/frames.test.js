import assert from "node:assert/strict";
import { test } from "node:test";

import { inFrames } from "../live/frames.js";

test("quick parts share a frame, and what changes meanwhile is drawn in the end", ({ mock }) => {
  const asked = [];
  let [nowMs, drawn, version] = [0, "", 1];
  globalThis.requestAnimationFrame = (frame) => asked.push(frame);
  mock.method(performance, "now", () => nowMs);
  function* drawing() {
    for (const [part, ms] of Object.entries({ a: 1, b: 1, c: 5 })) {
      yield part;
      nowMs += ms;
      drawn += part + version;
    }
  }
  const drawSoon = inFrames(drawing, () => false);
  function frames(most = Infinity) {
    const all = [];
    while (asked.length && all.length < most) {
      drawn = "";
      asked.shift()();
      all.push(drawn);
    }
    return all;
  }
  drawSoon();
  frames();
  drawSoon();
  assert.deepEqual(frames(1), ["a1b1"]);
  version = 2;
  drawSoon();
  assert.deepEqual(frames(), ["c2", "a2b2", "c2"]);
});
