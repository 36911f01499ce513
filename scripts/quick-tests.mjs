// Runs vitest with the tier of `npm test`. No one way to set a variable works in both sh and cmd.
process.env.TEST_TIER = 'quick'
await import('../node_modules/vitest/vitest.mjs')
