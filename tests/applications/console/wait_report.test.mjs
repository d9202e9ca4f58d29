// The report of a client whose stream timed out while a partition held back an acknowledgement.

import assert from "node:assert/strict";
import { test } from "node:test";

import { barriers, open } from "./browser.mjs";

test("the report has the wait, and ends in the state that the client left", async () => {
  const page = await open(`file://${process.env.REPORT}`);
  await page.getByText("It waited 2m for").waitFor();
  assert.equal(await page.getByText("waits", { exact: true }).count(), 2);
  await page.getByText("not acknowledged").waitFor();
  assert.equal(await page.getByText("because the link between them is cut").count(), 2);
  assert.equal(await page.getByText("received every region's acknowledgement of M2").count(), 0);
  assert.deepEqual(await barriers(page), []);
  assert.deepEqual(page.complaints, []);
});
