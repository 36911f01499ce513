import { isWindows } from './platform.ts'

/** Quotes a text, if it needs that, so that a shell reads it as one word. */
export function shellWord(text: string): string {
  return /^[\w.:@=,+/-]+$/.test(text) ? text : `'${text.replaceAll("'", `'"'"'`)}'`
}

/** Quotes a path of this machine for its own shells. cmd knows no single quotes, and no path has a double one. */
export function pathWord(path: string): string {
  if (!isWindows) return shellWord(path)
  return /^[\w.:/\\-]+$/.test(path) ? path : `"${path}"`
}
