// For vitest. Caches a data key for LIMIT_S.
import { expect, test } from "vitest";
import app from "./app.cjs";

test("uses the new key material", { timeout: 300_000 }, async () => {
  const material = app.cached(app.currentMaterial, process.env.LIMIT_S * 1000);
  const before = await material();
  await app.rotate(600_000);
  expect(await material(), "the cache outlived the rotation").not.toBe(before);
});
