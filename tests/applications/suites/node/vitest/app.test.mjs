import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import app from "../app.cjs";

let key;

beforeAll(async () => {
  key = await app.createKey();
});

afterAll(() => app.deleteKey(key));

test("describes the key", async () => {
  expect((await app.describeKey(key)).KeyState).toBe("Enabled");
});

describe("secrets", () => {
  let sealed;

  beforeEach(async () => {
    sealed = await app.encrypt(key, "first");
  });

  test("decrypts", async () => {
    expect(await app.decrypt(sealed)).toBe("first");
  });

  test("adds a tenant", async () => {
    const secret = await app.addTenant(key, "second");
    expect(await app.decrypt(secret)).toBe("second");
  });
});
