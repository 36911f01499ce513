// Says who did what, from where, and whether it was allowed. Its lines have `component: "audit"`.
//
// Each thread has one. It costs a bounded number of lines a second, and reports how many it left out.
import type { Settings } from '../../base/config/settings.ts'
import type { Caller } from '../../base/model/caller.ts'
import type { LimitedLog } from '../../base/observe/limited-log.ts'
import type { DelegationTokenRecord } from '../../base/wire/generated/metadata-records.ts'

/** Clients choose the names. */
const SHOWN_CHARACTERS_MAX = 256

type Fields = Readonly<Record<string, unknown>>
type Level = Settings['millrace.audit.log']

export class AuditLog {
  readonly level: Level
  readonly #log: LimitedLog

  constructor(level: Level, log: LimitedLog) {
    this.level = level
    this.#log = log
  }

  get logsChanges(): boolean {
    return this.level === 'changes' || this.level === 'all'
  }

  /** Logs a denied request or a failed login. */
  denied(who: Who, fields: Fields, message: string): void {
    if (this.level !== 'off') this.#log.write('warn', () => ({ ...fieldsOf(who), ...fields }), message)
  }

  allowed(who: Who, fields: Fields, message: string): void {
    if (this.logsChanges) this.#log.write('info', () => ({ ...fieldsOf(who), ...fields }), message)
  }

  /** One line names all the tokens, however many they are. `who` is null for the node's own sweep. */
  tokensChanged(who: Who | null, tokens: readonly DelegationTokenRecord[], fields: Fields, message: string): void {
    if (!this.logsChanges || tokens.length === 0) return
    const all = () => ({
      component: 'audit',
      ...(who && fieldsOf(who)),
      ...fields,
      items: tokens.map(tokenItem),
      itemCount: tokens.length,
    })
    this.#log.write('info', all, message)
  }
}

export function tokenItem({ tokenId, owner }: DelegationTokenRecord): string {
  return shown(`token ${tokenId} of ${owner.replace(/^User:/, '')}`)
}

export type Who = Pick<Caller, 'principal' | 'clientHost' | 'listenerName'> & Partial<Caller>

function fieldsOf({ principal, clientHost, listenerName, clientId }: Who): Fields {
  const client = clientId === undefined ? {} : { clientId: shown(clientId) }
  return {
    component: 'audit',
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
