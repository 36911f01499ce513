// Says who did what, from where, and whether it was allowed. Its lines have `component: "audit"`.
//
// Each thread has one. Its level is its own, so the level of the node's log hides none of its lines.
import type { Settings } from '../../base/config/settings.ts'
import type { Clock } from '../../base/lib/env.ts'
import type { Log } from '../../base/observe/log.ts'
import type { DelegationTokenRecord } from '../../base/wire/generated/metadata-records.ts'
import { AuditShares, type LineLevel, type Who } from './audit-shares.ts'

/** Clients choose the names. */
const SHOWN_CHARACTERS_MAX = 256

type Fields = Readonly<Record<string, unknown>>
type Level = Settings['millrace.audit.log']

export interface AuditLogOptions {
  readonly level: Level
  readonly linesMax: number
  readonly log: Log
  readonly clock: Pick<Clock, 'nowMs' | 'sleep'>
}

export class AuditLog {
  readonly level: Level
  readonly #log: Log
  readonly #shares: AuditShares

  constructor({ level, linesMax, log, clock }: AuditLogOptions) {
    this.level = level
    this.#log = log.child({ component: 'audit' })
    // A child that is created with its parent's level would go on to follow that.
    this.#log.level = 'info'
    this.#shares = new AuditShares(linesMax, clock, (who, lineLevel, leftOut) =>
      this.#log[lineLevel]({ ...fieldsOf(who), leftOut }, 'more lines like the last ones were left out'),
    )
  }

  get logsChanges(): boolean {
    return this.level === 'changes' || this.level === 'all'
  }

  /** Logs a denied request or a failed login. */
  denied(who: Who, fields: Fields, message: string): void {
    if (this.level !== 'off') this.#writeInShare('warn', who, fields, message)
  }

  allowed(who: Who, fields: Fields, message: string): void {
    if (this.logsChanges) this.#writeInShare('info', who, fields, message)
  }

  /** One line names all the tokens, however many they are. `who` is null for the node's own sweep. */
  tokensChanged(who: Who | null, tokens: readonly DelegationTokenRecord[], fields: Fields, message: string): void {
    if (!this.logsChanges || tokens.length === 0) return
    const items = tokens.map(tokenItem)
    this.#log.info({ ...(who && fieldsOf(who)), ...fields, items, itemCount: items.length, outcome: 'done' }, message)
  }

  #writeInShare(level: LineLevel, who: Who, fields: Fields, message: string): void {
    if (this.#shares.take(who, level)) this.#log[level]({ ...fieldsOf(who), ...fields }, message)
  }
}

export function tokenItem({ tokenId, owner }: DelegationTokenRecord): string {
  return shown(`token ${tokenId} of ${owner.replace(/^User:/, '')}`)
}

function fieldsOf({ principal, clientHost, listenerName, clientId }: Who): Fields {
  const client = clientId === undefined ? {} : { clientId: shown(clientId) }
  return {
    principal: shown(principal),
    host: clientHost.slice(1),
    listener: listenerName,
    ...client,
  }
}

/** Truncates a client's text, and escapes what could forge a line or control a terminal. */
export function shown(text: string): string {
  const short = text.length > SHOWN_CHARACTERS_MAX ? `${text.slice(0, SHOWN_CHARACTERS_MAX)}…` : text
  return short.replace(/\p{C}/gu, (each) => `\\u{${each.codePointAt(0)!.toString(16)}}`)
}
