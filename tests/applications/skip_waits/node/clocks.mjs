// The built-in clocks after a jump.
import assert from "node:assert/strict";
import crypto from "node:crypto";
import os from "node:os";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import vm from "node:vm";
import app from "./app.cjs";

const DAY = 86_400_000;
const { Temporal } = globalThis;
const CLOCKS = {
  uptime: () => os.uptime() * 1000,
  mark: () => performance.mark("now").startTime,
  measure: () => performance.measure("since", "start").duration,
  "measure with options": () => performance.measure("since", { start: "start" }).duration,
  "a loop": () => Math.min(...Array.from({ length: 100 }, () => Date.now())),
  // Not every build has it.
  ...(Temporal && {
    instant: () => Temporal.Now.instant().epochMilliseconds,
    zoned: () => Temporal.Now.zonedDateTimeISO("UTC").epochMilliseconds,
    plain: () => Date.parse(`${Temporal.Now.plainDateTimeISO("UTC").toString()}Z`),
    "new context": () => instantIn({}),
    "shared with a context": () => instantIn({ Temporal }),
  }),
};

function instantIn(globals) {
  return vm.runInContext("Temporal.Now.instant().epochMilliseconds", vm.createContext(globals));
}

performance.mark("start");
for (const [name, read] of Object.entries(CLOCKS)) {
  test(name, async () => {
    const before = read();
    await app.currentMaterial();
    // A synchronous job is over when it returns.
    crypto.pbkdf2Sync("a", "b", 1, 8, "sha256");
    await sleep(DAY);
    assert.equal(Math.round((read() - before) / DAY), 1);
  });
}
