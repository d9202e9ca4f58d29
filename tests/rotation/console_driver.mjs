// Operates the console for drivers.py: reads one JSON command per line, and prints one response.

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";

import { executablePath } from "../applications/console/chromium.mjs";

const { chromium } = createRequire(import.meta.url)("playwright-core");
// Tests often run as root, and the browser sees only the console.
const browser = await chromium.launch({ executablePath, args: ["--no-sandbox"] });
const page = await browser.newPage({ reducedMotion: "reduce" });
// The story has the timeout.
page.setDefaultTimeout(0);
const pageErrors = [];
page.on("pageerror", (error) => pageErrors.push(error.stack));

/** Waits for the result of an action in the status line. */
async function expectDone(action) {
  const status = page.locator("p.status", { hasText: new RegExp(`${action}[.:] `) });
  assert.match(await status.textContent(), /\. Done\./);
  assert.deepEqual(pageErrors, []);
}

const commands = {
  async open(endpoint) {
    await page.goto(`${endpoint}/console`);
    await page.getByLabel("Alias").fill("orders");
  },

  async create(region, isEverywhere) {
    await page.locator("#new-region").selectOption(region);
    await page.getByLabel("Replicate to all other regions").setChecked(isEverywhere);
    await page.getByRole("button", { name: "Create", exact: true }).click();
    await expectDone("Create orders");
    await page.getByText("All actions").click();
    await page.waitForURL(/mrk-/);
    return /mrk-\w+/.exec(page.url())[0];
  },

  async press(action) {
    await page.locator(`[id="all ${action}"]`).click();
    await expectDone(action);
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...parameters] = JSON.parse(line);
  const response = await commands[name](...parameters).then(
    (result) => ({ result }),
    (error) => ({ error: error.message }),
  );
  console.log(JSON.stringify(response));
}
await browser.close();
