import assert from "node:assert/strict";
import { after, before, beforeEach, describe, test } from "node:test";
import app from "../app.cjs";

let key;

before(async () => {
  key = await app.createKey();
});

after(() => app.deleteKey(key));

test("describes the key", async () => {
  assert.equal((await app.describeKey(key)).KeyState, "Enabled");
});

describe("secrets", () => {
  let sealed;

  beforeEach(async () => {
    sealed = await app.encrypt(key, "first");
  });

  test("decrypts", async () => {
    assert.equal(await app.decrypt(sealed), "first");
  });

  test("adds a tenant", async () => {
    const secret = await app.addTenant(key, "second");
    assert.equal(await app.decrypt(secret), "second");
  });
});
