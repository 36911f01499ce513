// Handles paths as text, for code that a simulator runs too and that therefore can't import node:path. The separator is
// '/'.

export function join(...parts: readonly string[]): string {
  return parts.join('/')
}

export function dirname(path: string): string {
  const slash = path.lastIndexOf('/')
  if (slash < 0) return '.'
  return slash === 0 ? '/' : path.slice(0, slash)
}
