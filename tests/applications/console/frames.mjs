// Prints how much script a frame of the console takes after a busy hour, from a trace of the browser:
// node frames.mjs, with NODE_PATH and MERIDIAN_BIN as for the tests. With MERIDIAN_ENDPOINT it
// looks at that cluster instead.

import { Cluster } from "../../../clients/javascript/index.js";
import { endpoint, open } from "./browser.mjs";
import { busyHour } from "./busy_hour.mjs";

const LOOKS_MS = 15_000;
const TARGET_MS = 8;
const POLL_MS = 100;
const FRAME_US = 16_667;
const SCRIPT = [
  "EvaluateScript",
  "FireAnimationFrame",
  "FunctionCall",
  "RunMicrotasks",
  "EventDispatch",
  "TimerFire",
];

/** For each frame, all script that ran in it and since the one before, by a field of the trace. */
function frames(trace, field) {
  const { tid } = trace.find((it) => it.name === "FireAnimationFrame");
  const ran = trace.filter((it) => it.tid === tid && it.dur && SCRIPT.includes(it.name));
  const found = [];
  let since = [];
  let endUs = 0;
  for (const event of ran.sort((one, other) => one.ts - other.ts || other.dur - one.dur)) {
    // It is a part of the one before.
    if (event.ts < endUs) continue;
    endUs = event.ts + event.dur;
    since = [...since.filter((it) => it.ts + it.dur > event.ts - FRAME_US), event];
    if (event.name !== "FireAnimationFrame") continue;
    found.push(since.splice(0).reduce((sum, it) => sum + (it[field] ?? 0), 0) / 1000);
  }
  return found.sort((one, other) => one - other);
}

async function measure(what, run) {
  const browser = page.context().browser();
  await browser.startTracing(page, { categories: ["-*", "devtools.timeline", "v8.execute"] });
  await run();
  const { traceEvents } = JSON.parse(await browser.stopTracing());
  for (const [field, by] of Object.entries({ tdur: "processor", dur: "clock" })) {
    const all = frames(traceEvents, field);
    const at = (share) => `${all[Math.floor(share * (all.length - 1))].toFixed(1)} ms`;
    const over = all.filter((it) => it > TARGET_MS).length;
    const figures = `median ${at(0.5)}, 95 % ${at(0.95)}, longest ${at(1)}, ${over} over ${TARGET_MS} ms`;
    console.log(`${what}, ${all.length} frames by the ${by}: ${figures}`);
  }
}

const cluster = endpoint ? undefined : await Cluster.start();
const url = endpoint ?? (await busyHour(cluster.endpoint));
const page = await open("about:blank", { viewport: { width: 1280, height: 1100 } });
// While the page reads the past it draws little, but each frame has to be counted.
await page.addInitScript(function count() {
  if (!document.querySelector(".life")) requestAnimationFrame(count);
});
let pastMs;
await measure("while it loads", async () => {
  await page.goto(url);
  // Playwright's own way to wait would run much script in the page.
  while (!(await page.evaluate('!!document.querySelector(".life")')))
    await page.waitForTimeout(POLL_MS);
  pastMs = await page.evaluate("performance.now()");
});
console.log(`the past is there after ${Math.round(pastMs)} ms`);
await measure("two minutes", () => page.waitForTimeout(LOOKS_MS));
await measure("the hour", async () => {
  await page.evaluate(() => (location.hash = "length=3600000"));
  await page.waitForTimeout(LOOKS_MS);
});
const { x, y, width } = await page.getByRole("application").boundingBox();
await page.mouse.move(x + 0.9 * width, y + 10);
await page.mouse.down();
await measure("dragging through it", () => page.mouse.move(x + 0.3 * width, y, { steps: 300 }));
await page.close();
await cluster?.stop();
process.exit();
