// A packed report is drawn from a file, under its own content security policy.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { open } from "./browser.mjs";

const directory = process.env.REPORT_DIR;

test("the page unpacks the events that report.json has", async () => {
  const page = await open(`file://${directory}/report.html`);
  const report = JSON.parse(readFileSync(`${directory}/report.json`, "utf8"));
  assert.equal(await page.title(), `${report.name} · Meridian`);
  await page.locator(".event").first().waitFor();
  const unpacked = await page.evaluate(
    `modules["unpack.js"].unpack(modules["dom.js"].held()).then((it) => JSON.stringify(it.events))`,
  );
  assert.deepEqual(JSON.parse(unpacked), report.events);
  assert.deepEqual(page.complaints, []);
});
