// For node:test. Assumes that a rotation has completed after LIMIT_S.
const assert = require("node:assert");
const { test } = require("node:test");
const { startRotation } = require("./app.cjs");

test("rotates", { timeout: 300_000 }, async () => {
  const isRotated = await startRotation();
  await new Promise((resolve) => setTimeout(resolve, process.env.LIMIT_S * 1000));
  assert(await isRotated(), "the sleep was too short");
});
