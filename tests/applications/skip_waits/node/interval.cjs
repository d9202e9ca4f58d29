// For mocha. Polls at an interval, until a signal aborts it after LIMIT_S.
const { it } = require("mocha");
const { startRotation } = require("./app.cjs");

it("rotates", async function () {
  this.timeout(300_000);
  const isRotated = await startRotation();
  const signal = AbortSignal.timeout(process.env.LIMIT_S * 1000);
  let interval;
  await new Promise((resolve, reject) => {
    signal.onabort = () => reject(new Error("the signal aborted"));
    interval = setInterval(() => isRotated().then((done) => done && resolve(), reject), 2000);
  }).finally(() => clearInterval(interval));
});
