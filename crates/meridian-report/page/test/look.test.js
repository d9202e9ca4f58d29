import assert from "node:assert/strict";
import { test } from "node:test";

import { looking } from "#page/look.js";

/** A page whose user has just typed a filter, which is not in the URL yet. */
function afterTyping({ mock }) {
  mock.timers.enable({ apis: ["setTimeout"] });
  const events = new EventTarget();
  Object.assign(globalThis, {
    location: { hash: "#view=keys" },
    history: { replaceState: (_state, _title, hash) => (location.hash = hash) },
    addEventListener: events.addEventListener.bind(events),
  });
  const look = looking(() => {});
  look.set({ filter: "orders" }, { goesOn: true });
  return { look, events };
}

test("a filter reaches the URL after a pause", (context) => {
  afterTyping(context);
  assert.equal(location.hash, "#view=keys");
  context.mock.timers.runAll();
  assert.equal(location.hash, "#view=keys&filter=orders");
});

test("a link is followed even if that pause ends before its hashchange event", (context) => {
  const { look, events } = afterTyping(context);
  location.hash = "#view=key&key=k";
  context.mock.timers.runAll();
  events.dispatchEvent(new Event("hashchange"));
  assert.deepEqual([look.view, look.key, look.filter], ["key", "k", undefined]);
});
