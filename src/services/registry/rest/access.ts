import { hasToken } from '../../../base/http/bearer.ts'
import { javaAddress } from '../../../base/lib/ip-address.ts'
import type { Calls } from '../../../base/lib/thread-calls.ts'
import { type Operation, operationName } from '../../../base/model/acl.ts'
import { ANONYMOUS, type Caller, HTTP_TOKEN_PRINCIPAL } from '../../../base/model/caller.ts'
import type { RegistryHost, RegistryStart } from '../contract.ts'
import { withoutContext } from '../state/contexts.ts'
import { Code, refuse } from '../state/errors.ts'
import { Logins } from './logins.ts'
import { awaitQuota } from './write-quota.ts'

/** A long list is judged in pieces, between which the control thread does its other work. */
const TOPICS_AT_ONCE = 1000

export interface Rights {
  readonly caller: Caller
  /** For null or a whole context, the right is needed on the cluster. */
  require(operation: Operation, subject: string | null): Promise<void>
  visible<Item extends { readonly subject: string }>(items: readonly Item[]): Promise<readonly Item[]>
  /** Resolves when the user's quota allows a write of so many bytes. */
  admit(bytes: number): Promise<void>
}

/** The console reads with these for whoever acts as the node. */
export const ALL_RIGHTS = allRights(callerOf(HTTP_TOKEN_PRINCIPAL, '127.0.0.1'))

export class Access {
  readonly #start: RegistryStart
  readonly #host: Calls<RegistryHost>
  readonly #logins: Logins

  constructor(start: RegistryStart, host: Calls<RegistryHost>) {
    this.#start = start
    this.#host = host
    this.#logins = new Logins(host, start.failureDelayMs)
  }

  async rightsOf(authorization: string, address: string): Promise<Rights> {
    const { token, needsLogin, hasAuthorizer } = this.#start
    if (hasToken({ authorization }, token)) return allRights(callerOf(HTTP_TOKEN_PRINCIPAL, address))
    const stranger = callerOf(ANONYMOUS, address)
    const caller = needsLogin ? callerOf(await this.#principalOf(authorization, stranger), address) : stranger
    const rights = hasAuthorizer ? rightsByAcls(caller, this.#host) : allRights(caller)
    return { ...rights, admit: (bytes) => awaitQuota(this.#host, caller, bytes) }
  }

  async #principalOf(authorization: string, caller: Caller): Promise<string> {
    if (authorization === '')
      refuse(Code.Unauthenticated, "Unauthorized: send a broker user's name and password, or a bearer token.")
    const principal = await this.#logins.principalOf(authorization, caller)
    return principal ?? refuse(Code.Unauthenticated, 'Unauthorized: the broker rejects these credentials.')
  }
}

function allRights(caller: Caller): Rights {
  return { caller, require: async () => undefined, visible: async (items) => items, admit: async () => undefined }
}

function callerOf(principal: string, address: string): Caller {
  return { principal, clientId: '', clientHost: `/${javaAddress(address)}`, listenerName: 'schema-registry' }
}

function rightsByAcls(caller: Caller, host: Calls<RegistryHost>): Omit<Rights, 'admit'> {
  return {
    caller,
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
