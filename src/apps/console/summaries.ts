// Says what a request to the console has asked for, for the audit log. Pure.
//
// Every POST counts as a change, so a new endpoint needs nothing here. The brokers log their part too, but they see
// neither the browser's address, nor who holds the token, and a record that is written is no change to them.
import type { ConsoleRequest } from '../../base/http/operator-port.ts'
import { type AuditedChange, httpChangeItem } from '../../base/model/audited-change.ts'

const API = '/console/api/'
/** Any other field may have a password, a config's value or a part of a record. */
const SHOWN_FIELDS = [
  ...['topic', 'to', 'group', 'partition', 'offset', 'records', 'user', 'name', 'node', 'position'],
  ...['partitions', 'replicas', 'times', 'from', 'replace', 'dryRun'],
  ...['permission', 'principal', 'host', 'operation', 'resourceType', 'patternType', 'resourceName'],
]

/** Returns null for a request that is neither a change nor denied. */
export function summarize({ method, path, body, headers }: ConsoleRequest, status: number): AuditedChange | null {
  const { pathname, searchParams } = new URL(path, 'http://console')
  if (!pathname.startsWith(API)) return null
  const route = pathname.slice(API.length)
  const isPost = method === 'POST'
  const fields = isPost ? fieldsIn(body) : Object.fromEntries(searchParams)
  // The page begins with a request without credentials, to find out whether it needs any.
  const isDenied = status === 403 || (status === 401 && (isPost || headers.authorization !== undefined))
  const isChange = isPost && route !== 'login' && route !== 'logout'
  if (!isDenied && !isChange) return null
  const shown = SHOWN_FIELDS.flatMap((name) =>
    /^(string|number)$/.test(typeof fields[name]) ? `${name}=${fields[name]}` : [],
  )
  return { api: 'Console', items: [httpChangeItem([method, route, ...shown].join(' '), status)] }
}

function fieldsIn(body: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(body))
  } catch {
    return {}
  }
}
