// The report of a service that failed over from us-east-1 to eu-west-1.

import assert from "node:assert/strict";
import { test } from "node:test";

import { open } from "./browser.mjs";

test("the probes come first, and the failover is drawn below its outage", async () => {
  const page = await open(`file://${process.env.REPORT_DIR}/report.html`);
  assert.match(await page.locator("h1 + .service li").first().innerText(), /probes succeeded/);
  const outage = await page.locator(".service-fault").boundingBox();
  const standby = page.locator(':text-is("eu-west-1 requests") + .service-lane .service-bucket');
  const first = await standby.first().boundingBox();
  assert.ok(first.x + 2 * first.width >= outage.x && first.x < outage.x + outage.width);
  assert.deepEqual(page.complaints, []);
});
