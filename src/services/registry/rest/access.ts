// Finds out who sends a request, and what they may do. A subject has the ACLs of its topic, and the control thread
// judges them.
import { createHash } from 'node:crypto'
import { hasToken } from '../../../base/http/bearer.ts'
import { javaAddress } from '../../../base/lib/ip-address.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import type { Calls } from '../../../base/lib/thread-calls.ts'
import { type Operation, operationName } from '../../../base/model/acl.ts'
import { ANONYMOUS, type Caller } from '../../../base/model/caller.ts'
import type { Identity } from '../../../base/sasl/server/exchange.ts'
import type { RegistryHost, RegistryStart } from '../contract.ts'
import { withoutContext } from '../state/contexts.ts'
import { Code, refuse } from '../state/errors.ts'

/** A login costs a PBKDF2, so its result is kept. A changed password is accepted for this long. */
const LOGIN_MS = 10_000
const LOGINS_KEPT_MAX = 10_000
/** Logins run one at a time, because they share Node's thread pool with the broker's files. */
const LOGINS_WAITING_MAX = 256
/** A long list is judged in pieces, between which the control thread does its other work. */
const TOPICS_AT_ONCE = 1000

export interface Rights {
  /** For null or a whole context, the right is needed on the cluster. */
  require(operation: Operation, subject: string | null): Promise<void>
  visible<Item extends { readonly subject: string }>(items: readonly Item[]): Promise<readonly Item[]>
}

export const ALL_RIGHTS: Rights = { require: async () => undefined, visible: async (items) => items }

export class Access {
  readonly #start: RegistryStart
  readonly #host: Calls<RegistryHost>
  readonly #logins = new Map<string, { readonly identity: Promise<Identity | null>; readonly untilMs: number }>()
  #lastLogin: Promise<unknown> = Promise.resolve()
  #waitingCount = 0

  constructor(start: RegistryStart, host: Calls<RegistryHost>) {
    this.#start = start
    this.#host = host
  }

  async rightsOf(authorization: string, address: string): Promise<Rights> {
    const { token, needsLogin, hasAuthorizer } = this.#start
    if (hasToken({ authorization }, token)) return ALL_RIGHTS
    const caller = {
      principal: ANONYMOUS,
      clientId: '',
      clientHost: `/${javaAddress(address)}`,
      listenerName: 'schema-registry',
    }
    if (needsLogin) caller.principal = await this.#principalOf(authorization, caller)
    return hasAuthorizer ? rightsByAcls(caller, this.#host) : ALL_RIGHTS
  }

  async #principalOf(authorization: string, caller: Caller): Promise<string> {
    if (authorization === '')
      refuse(Code.Unauthenticated, "Unauthorized: send a broker user's name and password, or a bearer token.")
    const key = createHash('sha256').update(authorization).digest('base64')
    if ((this.#logins.get(key)?.untilMs ?? 0) <= realClock.nowMs()) {
      if (this.#logins.size >= LOGINS_KEPT_MAX) this.#logins.clear()
      this.#logins.set(key, { identity: this.#logIn(authorization, caller), untilMs: realClock.nowMs() + LOGIN_MS })
    }
    const identity = await this.#logins.get(key)!.identity
    if (identity !== null && (identity.expiresAtMs ?? Number.POSITIVE_INFINITY) > realClock.wallMs())
      return identity.principal
    this.#logins.delete(key)
    return refuse(Code.Unauthenticated, 'Unauthorized: the broker rejects these credentials.')
  }

  #logIn(authorization: string, caller: Caller): Promise<Identity | null> {
    if (this.#waitingCount === LOGINS_WAITING_MAX) refuse(Code.Busy, 'There are too many logins at once: try again.')
    this.#waitingCount++
    const identity = this.#lastLogin.then(() => this.#host.authenticate(authorization, caller))
    this.#lastLogin = identity.catch(() => null).then(() => this.#waitingCount--)
    return identity
  }
}

function rightsByAcls(caller: Caller, host: Calls<RegistryHost>): Rights {
  return {
    async require(operation, subject) {
      const topic = topicOf(subject ?? '') || null
      if (await host.allows(caller, operation, topic)) return
      const resource = topic === null ? 'the cluster' : `the topic ${topic}`
      refuse(Code.Forbidden, `${caller.principal} needs ${operationName(operation)} on ${resource}.`)
    },
    async visible(items) {
      const verdicts: boolean[] = []
      while (verdicts.length < items.length) {
        const topics = items
          .slice(verdicts.length, verdicts.length + TOPICS_AT_ONCE)
          .map(({ subject }) => topicOf(subject))
        verdicts.push(...(await host.mayDescribe(caller, topics)))
      }
      return items.filter((_, i) => verdicts[i])
    },
  }
}

function topicOf(subject: string): string {
  return withoutContext(subject).replace(/(?<=.)-(key|value)$/, '')
}
