export default { cacheDir: '.cache', test: { testTimeout: 1_800_000, hookTimeout: 1_800_000 } };
