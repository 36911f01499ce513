// Says what a request has asked the registry to change, for the audit log. Pure.
//
// Every route counts as a change unless it is known to read, so a new route needs nothing here.
import { type AuditedChange, httpChangeItem } from '../../../base/model/audited-change.ts'
import type { Request } from './request.ts'

/** These take a schema in their body, and only compare it. */
const READING_POSTS = ['POST /subjects/:subject', 'POST /compatibility/subjects/:subject/versions/:version?']
/** The line has these members of the result. A schema's text may be long, and its rules may have secrets. */
const SHOWN_MEMBERS = ['subject', 'version', 'id', 'compatibility', 'compatibilityLevel', 'mode', 'alias']
const SHOWN_FLAGS = ['permanent', 'force']

export function isChange(route: string): boolean {
  return !route.startsWith('GET ') && !READING_POSTS.includes(route)
}

/** `result` is what the route has returned, or undefined after an error. */
export function summarize(
  method: string,
  path: string,
  request: Request,
  status: number,
  result?: unknown,
): AuditedChange {
  const flags = SHOWN_FLAGS.flatMap((name) => (request.flag(name) ? ` ${name}` : []))
  const shown = result == null ? '' : `: ${JSON.stringify(result, SHOWN_MEMBERS)}`
  return {
    api: 'SchemaRegistry',
    items: [httpChangeItem(`${method} ${unescaped(path)}${flags.join('')}${shown}`, status)],
  }
}

/** Escapes must not hide a subject from a search of the log. */
function unescaped(path: string): string {
  try {
    return decodeURIComponent(path)
  } catch {
    return path
  }
}
