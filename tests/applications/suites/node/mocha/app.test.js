const assert = require("node:assert");
const { after, before, beforeEach, describe, it } = require("mocha");
const app = require("../app.cjs");

let key;

before(async () => {
  key = await app.createKey();
});

after(() => app.deleteKey(key));

it("describes the key", async () => {
  assert.equal((await app.describeKey(key)).KeyState, "Enabled");
});

describe("secrets", () => {
  let sealed;

  beforeEach(async () => {
    sealed = await app.encrypt(key, "first");
  });

  it("decrypts", async () => {
    assert.equal(await app.decrypt(sealed), "first");
  });

  it("adds a tenant", async () => {
    const secret = await app.addTenant(key, "second");
    assert.equal(await app.decrypt(secret), "second");
  });
});
