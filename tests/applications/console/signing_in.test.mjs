// The console where callers have to prove who they are.

import assert from "node:assert/strict";
import { test } from "node:test";

import { NAME, barriers, button, endpoint, open, tab } from "./browser.mjs";

const named = endpoint.replace("127.0.0.1", NAME);
const secure = () => open(named.replace("http:", "https:"), { ignoreHTTPSErrors: true });

async function signIn(page, id, secret) {
  await page.getByLabel("Access key ID").fill(id);
  await page.getByLabel("Secret access key").fill(secret);
  await page.getByRole("button", { name: "Sign in" }).click();
}

test("one signs in with an access key that may read the history", async () => {
  const page = await secure();
  await page.getByRole("heading", { name: "Sign in" }).waitFor();
  assert.equal(await page.getByRole("alert").count(), 0, "nobody has done anything wrong yet");
  assert.deepEqual(await barriers(page), []);
  await signIn(page, "AKIAIDLER", "idler-secret");
  await page.getByText("is not authorized to perform: meridian:ReadHistory").waitFor();
  await signIn(page, "AKIAADMIN", "wrong");
  await page.getByText("signature").waitFor();
  await signIn(page, "AKIAADMIN", "admin-secret");
  await page.getByRole("heading", { name: "All regions are in sync" }).waitFor();
  await page.keyboard.press("/");
  await page.getByRole("searchbox").waitFor();
  await page.reload();
  await page.getByRole("heading", { name: "All regions are in sync" }).waitFor();
});

test("what the key may not do is refused in words", async () => {
  const page = await secure();
  await signIn(page, "AKIAADMIN", "admin-secret");
  await page.getByLabel("Profile").selectOption("aws-typical");
  await page.getByText("is not authorized to perform: meridian:InjectFault").first().waitFor();
  await page.getByLabel("Alias").fill("mine");
  await button(page, "Create").click();
  await page.getByRole("heading", { name: /^mine/, level: 2 }).waitFor();
  // This tab imports the material, and the next test decrypts with the replica.
  await page.locator(".key table", { hasText: /M1current.*(imported){2}/ }).waitFor();
  await page.getByText("All actions").click();
  await page.getByLabel("Show commands instead").check();
  await page.getByRole("button", { name: /^Disable.*us-east-1/ }).click();
  await page.getByRole("button", { name: "Copy as aws" }).click();
  // It leaves the credentials to whoever pastes it.
  await page.getByText(/^aws kms disable-key/).waitFor();
  assert.deepEqual(page.complaints, []);
});

test("the request log and the details of a key are read with the access key", async () => {
  const page = await secure();
  await signIn(page, "AKIAADMIN", "admin-secret");
  await tab(page, "Keys").click();
  await page.getByRole("link", { name: "alias/mine" }).click();
  await button(page, "Encrypt and decrypt").click();
  await page.getByText("The plaintext matches").waitFor();
  await tab(page, "Requests").click();
  await page.getByRole("row", { name: /user\/admin.*Decrypt/ }).waitFor();
  assert.deepEqual(page.complaints, []);
});

test("a page that the browser does not let sign says so", async () => {
  const plain = await open(named);
  await plain.getByText("only pages from HTTPS or localhost").waitFor();
});
