// Defines what the audit log says about a request that asks for a change. Plain data: it crosses threads. Pure.
import { ErrorCode, errorName } from './error-codes.ts'

/** One thing that a request asks to change. Its text has no secret, and no value of a config or a record. */
export interface ChangeItem {
  readonly text: string
  readonly outcome: 'done' | 'denied' | 'failed'
  /** It is null if the change is done. */
  readonly error: string | null
}

export interface AuditedChange {
  /** The name of the API, the private call or the HTTP route. */
  readonly api: string
  readonly items: readonly ChangeItem[]
  /** Clients also send this request as a matter of routine. Such requests are alike if they have the same text here. */
  readonly routine?: string
}

const DENIALS: ReadonlySet<number> = new Set([
  ErrorCode.TopicAuthorizationFailed,
  ErrorCode.GroupAuthorizationFailed,
  ErrorCode.ClusterAuthorizationFailed,
  ErrorCode.TransactionalIdAuthorizationFailed,
  ErrorCode.DelegationTokenAuthorizationFailed,
  ErrorCode.DelegationTokenOwnerMismatch,
  ErrorCode.DelegationTokenRequestNotAllowed,
])

export function changeItem(text: string, errorCode: number): ChangeItem {
  if (errorCode === ErrorCode.None) return { text, outcome: 'done', error: null }
  return { text, outcome: DENIALS.has(errorCode) ? 'denied' : 'failed', error: errorName(errorCode) }
}

export function httpChangeItem(text: string, status: number): ChangeItem {
  if (status < 300) return { text, outcome: 'done', error: null }
  return { text, outcome: status === 401 || status === 403 ? 'denied' : 'failed', error: `HTTP ${status}` }
}
