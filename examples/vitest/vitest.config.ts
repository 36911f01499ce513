// On a busy machine a cluster may take longer to start than vitest's default of ten seconds.
export default { test: { hookTimeout: 60_000, testTimeout: 60_000 } }
