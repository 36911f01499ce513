// `npm test` runs the quick tier. Every other way to start vitest runs the full one.
export const isFullTier = process.env.TEST_TIER !== 'quick'
