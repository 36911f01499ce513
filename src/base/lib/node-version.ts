// Tells a Node that is too old. This file runs on such a Node, so it imports nothing and calls nothing new.

/** It is the same as `engines` in package.json. */
export const NODE_MIN = { major: 26, minor: 14 }

/** Returns the line that refuses this Node, or null. The version that Bun and Deno report says nothing about them. */
export function oldNodeRefusal(versions: Partial<Record<string, string>> = process.versions): string | null {
  if ('bun' in versions || 'deno' in versions) return null
  const [major, minor] = versions.node!.split('.').map(Number)
  if ((major! - NODE_MIN.major || minor! - NODE_MIN.minor) >= 0) return null
  return `millrace needs Node ${NODE_MIN.major}.${NODE_MIN.minor} or newer, and this is Node ${versions.node}`
}
