// For jest. Polls for up to LIMIT_S.
const { test } = require("@jest/globals");
const { rotate } = require("./app.cjs");

test("rotates", () => rotate(process.env.LIMIT_S * 1000), 300_000);
