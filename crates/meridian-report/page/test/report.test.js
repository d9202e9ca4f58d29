import assert from "node:assert/strict";
import { test } from "node:test";

import { verdict } from "../headline.js";
import { spanLabels } from "../material.js";
import { wholePromises } from "../promises.js";

test("the headline is about the application first, and else about the promises", () => {
  const words = (report) => verdict({ cases: [], violation: null, ...report }).words;
  const failed = [{ name: "pytest", failure: "ended with exit code 1" }];
  const violation = { promise: "R4 one primary" };
  const promises = [{ ...violation, title: "One primary" }];
  const application = { requests: 701, answered: 701 };
  assert.equal(words({ application, violation }), "Your application survived");
  assert.equal(
    words({ application: { ...application, answered: 563 } }),
    "Your application survived, although 138 requests failed",
  );
  assert.equal(words({ application, cases: failed }), "Your application failed");
  assert.equal(words({ violation, promises, cases: failed }), "Guarantee violated: One primary");
  assert.equal(words({ cases: failed }), "1 of 1 step failed");
  assert.equal(words({}), "No guarantee was violated");
});

test("a part of a promise is no promise, but tests it", () => {
  const found = wholePromises([
    { promise: "R8 independence", checked: 0 },
    { promise: "R8, every link disturbed", part_of: "R8 independence", checked: 2 },
    { promise: "sessions", checked: 0 },
  ]);
  assert.deepEqual(
    found.map((it) => [it.promise, it.checked]),
    [
      ["R8 independence", 2],
      ["sessions", 0],
    ],
  );
});

test("a span says only what is not usual", () => {
  const key = { materials: ["aa", "bb"] };
  const span = { state: "Enabled", primary: true, current: "aa", rotating_to: null };
  assert.deepEqual(spanLabels(key, span), ["M1", "primary"]);
  assert.deepEqual(spanLabels(key, { ...span, primary: false, rotating_to: "bb" }), ["M1 → M2"]);
  assert.deepEqual(spanLabels(key, { ...span, current: null, state: "PendingImport" }), [
    "PendingImport",
    "primary",
  ]);
});
