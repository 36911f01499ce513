// A test with these options runs in `npm run test:long`, although its file is in the gate. See CONTRIBUTING.md.
export const LONG = { tags: ['long'] }

/** The options of a test that needs a foreign peer. It is skipped unless that peer is installed. */
export function withPeer(isInstalled: boolean): typeof LONG & { skip: boolean } {
  return { ...LONG, skip: !isInstalled }
}
