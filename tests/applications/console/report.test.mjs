// A report is the same page, with the events of a run inside.

import assert from "node:assert/strict";
import { test } from "node:test";

import { barriers, open } from "./browser.mjs";

const report = () => open(`file://${process.env.REPORT}`);

test("from a broken promise one gets to its first cause", async () => {
  const page = await report();
  await page.getByRole("heading", { name: "Meridian broke a promise: R4 one primary" }).waitFor();
  const causes = page.getByRole("table").filter({ hasText: "Line" });
  await causes.getByRole("button").first().click();
  await page.getByText(/^At \d/).waitFor();
  assert.match(page.url(), /at=\d+/);
  assert.deepEqual(page.complaints, []);
});

test("axe finds nothing in a report", async () => {
  assert.deepEqual(await barriers(await report()), []);
});
