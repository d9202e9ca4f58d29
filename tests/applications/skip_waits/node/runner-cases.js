// For each runner, after its header. Without skipping, these tests exceed their timeouts.
/* oxlint-disable no-undef */
const HOUR = 3_600_000;
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

testWithTimeout("fake timers do not fire", 60_000, async () => {
  const realSetTimeout = setTimeout;
  let hasFired = false;
  await app.currentMaterial();
  fake();
  setTimeout(() => (hasFired = true), 1000);
  await new Promise((resolve) => realSetTimeout(resolve, HOUR)).finally(() => real());
  assert(!hasFired);
});

testWithTimeout("the clocks move, but not the runner's", 60_000, async () => {
  const read = () => [Date.now(), new Date(), performance.now(), process.hrtime()[0] * 1000];
  const before = read();
  await app.currentMaterial();
  await sleep(HOUR);
  for (const [index, now] of read().entries()) assert(now - before[index] >= HOUR - 1000);
});

testWithTimeout("a loop over the clock does not move the runner's", 60_000, () => {
  for (let reads = 0; reads < 100; reads++) Date.now();
});

let leaked;
testWithTimeout("leaks a timer", 60_000, async () => {
  await app.currentMaterial();
  leaked = setTimeout(() => assert.fail("time jumped to a leaked timer"), 24 * HOUR);
});

testWithTimeout("ends it", 60_000, async () => {
  // Nothing that the plugin sees ends this wait.
  await Atomics.waitAsync(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100).value;
  clearTimeout(leaked);
});
