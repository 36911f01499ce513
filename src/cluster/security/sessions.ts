// Opens the session of each connection, as its listener's security demands, and gives its login the secrets to check.
// Each thread has one.
import type { ListenerSecurity } from '../../base/config/security/security-settings.ts'
import type { Clock, Random } from '../../base/lib/env.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'
import { type Credentials, type Identity, type JwtVerdict, LoginError } from '../../base/sasl/server/exchange.ts'
import { httpLogin } from '../../base/sasl/server/http-login.ts'
import { Login, type LoginResult } from '../../base/sasl/server/login.ts'
import { decoyKeyOf } from '../metadata/decoy-key.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { type AuditLog, shown } from './audit-log.ts'
import type { Who } from './audit-shares.ts'
import type { TokenSecrets } from './delegation-tokens.ts'
import { Session } from './session.ts'

/**
 * A connection brings this plain data when it reaches a thread: after its TLS handshake, or from another shard.
 */
export interface KnownIdentity {
  /** The principal of the client's certificate. */
  readonly principal?: string
  readonly login?: LoginResult
}

export interface SessionsOptions {
  readonly listeners: Readonly<Record<string, ListenerSecurity>>
  /** Resolves to the users and tokens that may log in now. */
  readonly metadata: () => Promise<MetadataImage>
  readonly tokens: TokenSecrets | null
  readonly verifyJwt: (listenerName: string, token: string) => Promise<JwtVerdict>
  /** It stands in while the metadata has no decoy key. */
  readonly ownDecoyKey: string
  readonly audit: AuditLog
  readonly counters: Counters
  readonly clock: Clock
  readonly random: Random
}

type Failure = Pick<LoginError, 'message' | 'user'>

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
    const onFailure = (mechanism: string | null, failure: Failure) => this.#onFailure(session, mechanism, failure)
    const credentials = this.#credentialsOf(listenerName)
    session.login = new Login({ settings, credentials, clock, random, onSuccess, onFailure }, known.login)
    return session
  }

  /** Resolves to null if the SASL listener would reject the credentials in this Authorization header. */
  async authenticateHttp(listenerName: string, authorization: string, who: Who): Promise<Identity | null> {
    const { listeners, counters, clock, random } = this.#options
    const context = { credentials: this.#credentialsOf(listenerName), wallMs: clock.wallMs, randomBytes: random.bytes }
    try {
      const identity = await httpLogin(authorization, listeners[listenerName]!.sasl!.mechanisms, context)
      counters.add(COUNTER.logins, 1)
      return identity
    } catch (error) {
      if (!(error instanceof LoginError)) throw error
      this.#onFailure(who, 'HTTP', error)
      return null
    }
  }

  #onFailure(who: Who, mechanism: string | null, { message, user }: Failure): void {
    const { audit, counters } = this.#options
    counters.add(COUNTER.loginFailures, 1)
    audit.denied(who, { mechanism, user: user === null ? null : shown(user) }, `authentication failed: ${message}`)
  }

  #credentialsOf(listenerName: string): Credentials {
    const { metadata, tokens, verifyJwt, ownDecoyKey } = this.#options
    return {
      async decoysOf({ type }) {
        const image = await metadata()
        return { key: decoyKeyOf(image) ?? ownDecoyKey, iterations: image.security.iterationsOf(type) }
      },
      scramKeysOf: async (user, { type }) => (await metadata()).security.users.get(user)?.get(type),
      async tokenOf(tokenId, mechanism) {
        const token = (await metadata()).security.tokens.get(tokenId)
        if (token === undefined || tokens === null) return undefined
        const identity = { principal: token.owner, expiresAtMs: token.expirationTimestamp, isByToken: true }
        return { ...(await tokens.scramKeysOf(token, mechanism)), identity }
      },
      verifyJwt: (token) => verifyJwt(listenerName, token),
    }
  }
}
