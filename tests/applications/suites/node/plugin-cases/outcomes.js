// test_node_plugin.py puts a line in front that defines the free names for one runner.
/* oxlint-disable no-undef */

const missingKey = "alias/missing";

async function helper() {
  await app.createKey(); // in the helper
}

function startChild() {
  childProcess.execFileSync(process.execPath, ["plugin-cases/script.mjs"], { env: process.env });
}

test("twice", () => {});
test("twice", () => {});
test("two\nlines", () => {});
test.skip("skipped", () => {});

test("calls a helper", async () => {
  await helper(); // in the test
});

test("starts a child", startChild);

test("asserts", () => {
  assert.strictEqual("left", "right");
});

test("has many errors", async () => {
  const cause = await app.describeKey(missingKey).catch((error) => error);
  throw new AggregateError([new Error("\u001b[31mred\u001b[0m"), cause], "😀".repeat(9000));
});

testWithTimeout("hangs", 50, () => new Promise((resolve) => setTimeout(resolve, 1000)));

describe("bad beforeEach", () => {
  beforeEach(() => app.describeKey(missingKey));
  afterEach(() => {
    throw new Error("second error");
  });
  test("test", () => {});
});

describe("bad afterEach", () => {
  afterEach(() => app.describeKey(missingKey));
  test("test", () => {});
});

describe("bad beforeAll", () => {
  beforeAll(() => app.describeKey(missingKey));
  test("test", () => {});
});

describe("outer", () => {
  beforeAll(() => {});
  afterAll(() => {});
  describe("inner", () => {
    test("test", () => {});
  });
});

// Both tests are running before either makes its call.
const arrivals = [];
function meet() {
  return new Promise((resolve) => {
    if (arrivals.push(resolve) === 2) arrivals.forEach((release) => release());
  });
}

concurrently("concurrent", {
  first: async () => {
    await meet();
    await app.createKey(); // in the first
    startChild();
  },
  second: async () => {
    await meet();
    await app.createKey(); // in the second
    startChild();
  },
});
