// Opens the session of each connection, as its listener's security demands, and gives its login the secrets to check. Each thread has one.
import type { ListenerSecurity } from '../config/security/security-settings.ts'
import type { Clock, Random } from '../lib/env.ts'
import type { SecurityImage } from '../metadata/security.ts'
import { COUNTER, type Counters } from '../observe/counters.ts'
import type { Credentials, JwtVerdict } from '../sasl/server/exchange.ts'
import { Login, type LoginResult } from '../sasl/server/login.ts'
import { type AuditLog, shown } from './audit-log.ts'
import type { TokenSecrets } from './delegation-tokens.ts'
import { Session } from './session.ts'

/** What is known of a connection when it reaches a thread: after its TLS handshake, or from another shard. Plain data. */
export interface KnownIdentity {
  /** The principal of the client's certificate. */
  readonly principal?: string
  readonly login?: LoginResult
}

export interface SessionsOptions {
  readonly listeners: Readonly<Record<string, ListenerSecurity>>
  /** Resolves to the users and tokens that may log in now. */
  readonly metadata: () => Promise<SecurityImage>
  readonly tokens: TokenSecrets | null
  readonly verifyJwt: (listenerName: string, token: string) => Promise<JwtVerdict>
  readonly clusterId: () => string
  readonly audit: AuditLog
  readonly counters: Counters
  readonly clock: Clock
  readonly random: Random
}

export class Sessions {
  readonly #options: SessionsOptions

  constructor(options: SessionsOptions) {
    this.#options = options
  }

  hasTls(listenerName: string): boolean {
    return (this.#options.listeners[listenerName]?.tls ?? null) !== null
  }

  isSecured(listenerName: string): boolean {
    return this.hasTls(listenerName) || (this.#options.listeners[listenerName]?.sasl ?? null) !== null
  }

  open(listenerName: string, address: string, known: KnownIdentity = {}): Session {
    const { listeners, audit, counters, clock, random } = this.#options
    const session = new Session(listenerName, address)
    const settings = listeners[listenerName]?.sasl ?? null
    // With SASL the principal is the login's, whatever certificate the client has.
    if (settings === null) {
      session.principal = known.principal ?? session.principal
      return session
    }
    if (known.login !== undefined) session.become(known.login)
    const onSuccess = (result: LoginResult) => {
      session.become(result)
      counters.add(COUNTER.logins, 1)
      const { mechanism, isByToken } = result
      audit.allowed(session, { mechanism, isByToken }, `${shown(result.principal)} has logged in`)
    }
    const onFailure = (mechanism: string | null, { message, user }: { message: string; user: string | null }) => {
      counters.add(COUNTER.loginFailures, 1)
      audit.denied(
        session,
        { mechanism, user: user === null ? null : shown(user) },
        `authentication failed: ${message}`,
      )
    }
    const credentials = this.#credentialsOf(listenerName)
    session.login = new Login({ settings, credentials, clock, random, onSuccess, onFailure }, known.login)
    return session
  }

  #credentialsOf(listenerName: string): Credentials {
    const { metadata, tokens, verifyJwt, clusterId } = this.#options
    return {
      get decoyKey() {
        return clusterId()
      },
      scramKeysOf: async (user, { type }) => (await metadata()).users.get(user)?.get(type),
      async tokenOf(tokenId, mechanism) {
        const token = (await metadata()).tokens.get(tokenId)
        if (token === undefined || tokens === null) return undefined
        const identity = { principal: token.owner, expiresAtMs: token.expirationTimestamp, isByToken: true }
        return { ...(await tokens.scramKeysOf(token, mechanism)), identity }
      },
      verifyJwt: (token) => verifyJwt(listenerName, token),
    }
  }
}
