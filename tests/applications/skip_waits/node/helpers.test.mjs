// vitest's own code sets these timers and loads this module, but for the test.
import { expect, test, vi } from "vitest";
import app from "./app.cjs";

const POLLING = { timeout: 600_000, interval: 200_000 };

test("expect.poll is skipped", async () => {
  let polls = 0;
  await expect.poll(() => app.currentMaterial().then(() => ++polls), POLLING).toBe(3);
});

test("vi.waitUntil times out", async () => {
  const never = () => app.currentMaterial().then(() => false);
  await never();
  await expect(vi.waitUntil(never, POLLING)).rejects.toThrow("Timed out");
});

test("an import is not a wait for KMS", async () => {
  const onTimeout = vi.fn();
  await app.currentMaterial();
  const timeout = setTimeout(onTimeout, 600_000);
  await import("./scenario.yaml?raw");
  clearTimeout(timeout);
  expect(onTimeout).not.toHaveBeenCalled();
});
