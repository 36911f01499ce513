// Opens the session of each connection, as its listener's security demands, and gives its login the secrets to check.
// It also says which sessions have ended. Each thread has one.

import type { ListenerSecurity } from '../../base/config/security/security-settings.ts'
import type { Clock, Random } from '../../base/lib/env.ts'
import type { Caller, Proof } from '../../base/model/caller.ts'
import { passwordIdOf, scramMechanism } from '../../base/model/scram.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'
import {
  type Credentials,
  type Identity,
  identityOfJwt,
  type JwtVerdict,
  LoginError,
} from '../../base/sasl/server/exchange.ts'
import { httpLogin } from '../../base/sasl/server/http-login.ts'
import { Login, type LoginResult } from '../../base/sasl/server/login.ts'
import { listenerCa } from '../../base/tls/client-cas.ts'
import { decoyKeyOf } from '../metadata/decoy-key.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { isLoggedOut, isOutdated, logoutCountOf } from '../metadata/logouts.ts'
import type { Who } from './audit-limits.ts'
import { type AuditLog, shown } from './audit-log.ts'
import type { TokenSecrets } from './delegation-tokens.ts'
import { Session } from './session.ts'

/**
 * A connection brings this plain data when it reaches a thread: after its TLS handshake, or from another shard.
 */
export interface KnownIdentity {
  /** The principal of the client's certificate. */
  readonly principal?: string
  readonly cas?: Proof['cas']
  readonly login?: LoginResult
  /** Only a connection from another shard has it. */
  readonly logouts?: number
}

export interface SessionsOptions {
  readonly listeners: Readonly<Record<string, ListenerSecurity>>
  /** Resolves to the users and tokens that may log in now. */
  readonly metadata: () => Promise<MetadataImage>
  /** Until the thread's image has caught up with the quorum, it may lack users who can log in. */
  readonly isCurrent: () => boolean
  readonly tokens: TokenSecrets | null
  readonly verifyJwt: (listenerName: string, token: string) => Promise<JwtVerdict>
  /** It stands in while the metadata has no decoy key. */
  readonly ownDecoyKey: string
  readonly audit: AuditLog
  readonly counters: Counters
  readonly clock: Clock
  readonly random: Random
}

export type LoginName = { readonly mechanism: string; readonly username: string } | { readonly token: string }

export interface Grounds extends Pick<Identity, 'expiresAtMs'> {
  readonly proof: Proof
}

type Failure = Pick<LoginError, 'message' | 'user'>

export class Sessions {
  readonly #options: SessionsOptions
  readonly #listeners: (() => void)[] = []
  /** It is null until the thread has metadata. */
  #image: MetadataImage | null = null
  #withdrawnKeys: ReadonlySet<string> = new Set()

  constructor(options: SessionsOptions) {
    this.#options = options
  }

  /** It changes with every ACL. */
  get aclsVersion(): number {
    return this.#image?.security.acls.version ?? 0
  }

  /** A login that begins now has this in its proof. */
  get logoutCount(): number {
    return this.#image === null ? 0 : logoutCountOf(this.#image)
  }

  /** The listener is called when sessions may have ended. It asks `checkEnded` about each of its own. */
  onEnding(listener: () => void): void {
    this.#listeners.push(listener)
  }

  follow(image: MetadataImage): void {
    this.#image = image
    const endingsOf = () => logoutCountOf(image) + image.security.removalCount + Number(this.#hasAllUsers)
    let endings = endingsOf()
    const batchApplied = () => {
      if (endings === endingsOf()) return
      endings = endingsOf()
      for (const listener of this.#listeners) listener()
    }
    if (Object.keys(this.#options.listeners).some((name) => this.isSecured(name))) image.listen({ batchApplied })
  }

  /** `keyIds` are all signing keys that the providers have withdrawn, and all CAs that have left a truststore. */
  withdrawKeys(keyIds: readonly string[]): void {
    this.#withdrawnKeys = new Set(keyIds)
    for (const listener of this.#listeners) listener()
  }

  /** Marks the session if it has ended, and returns whether it has. A changed password ends none, as in Kafka. */
  checkEnded(session: Session): boolean {
    const { principal, proof, isEnded, listenerName } = session
    if (isEnded || proof === undefined) return isEnded
    const lacksCa = proof.cas?.some((id) => this.#withdrawnKeys.has(listenerCa(listenerName, id)))
    const reason = lacksCa ? 'its CA has left the truststore' : this.#whyEnded(principal, proof)
    if (reason !== null) {
      session.isEnded = true
      this.#options.audit.allowed(session, {}, `a connection of ${shown(principal)} ends, because ${reason}`)
    }
    return session.isEnded
  }

  /** Whether the client behind a forwarded request has lost its login. Its own node may not know that yet. */
  hasEnded({ principal, proof }: Caller): boolean {
    return proof !== undefined && this.#whyEnded(principal, proof) !== null
  }

  /** Whether a login over HTTP still stands. It has no connection, so a changed password ends it too. */
  isCurrent(principal: string, proof: Proof): boolean {
    return this.#whyEnded(principal, proof) === null && !(this.#image && isOutdated(this.#image, principal, proof))
  }

  /**
   * Returns what a login that begins now with this user's password or with this bearer token would rest on. It checks
   * no password. The console asks before it logs in over a connection, which tells it none of this.
   */
  async groundsOf(listenerName: string, login: LoginName): Promise<Grounds> {
    const { scramKeysOf, verifyJwt } = this.#credentialsOf(listenerName)
    const logouts = this.logoutCount
    if ('token' in login) {
      const verdict = await verifyJwt(login.token)
      const { credential, expiresAtMs = 0 } = 'problem' in verdict ? {} : identityOfJwt(verdict)
      return { proof: { logouts, credential }, expiresAtMs }
    }
    const mechanism = scramMechanism(login.mechanism)
    if (mechanism === undefined) return { proof: { logouts }, expiresAtMs: null }
    const keys = await scramKeysOf(login.username, mechanism)
    return {
      proof: { logouts, credential: { type: 'password', id: keys ? passwordIdOf(keys) : '' } },
      expiresAtMs: null,
    }
  }

  hasTls(listenerName: string): boolean {
    return (this.#options.listeners[listenerName]?.tls ?? null) !== null
  }

  hasSasl(listenerName: string): boolean {
    return (this.#options.listeners[listenerName]?.sasl ?? null) !== null
  }

  isSecured(listenerName: string): boolean {
    return this.hasTls(listenerName) || this.hasSasl(listenerName)
  }

  open(listenerName: string, address: string, known: KnownIdentity = {}): Session {
    const { listeners, audit, counters, clock, random } = this.#options
    const session = new Session(listenerName, address)
    const settings = listeners[listenerName]?.sasl ?? null
    session.proof = { logouts: known.logouts ?? this.logoutCount, cas: known.cas }
    // With SASL the principal is the login's, whatever certificate the client has.
    if (settings === null) {
      session.principal = known.principal ?? session.principal
      this.checkEnded(session)
      return session
    }
    if (known.login !== undefined) session.become(known.login)
    this.checkEnded(session)
    const onSuccess = (result: LoginResult) => {
      session.become(result)
      counters.add(COUNTER.logins, 1)
      const { mechanism, isByToken } = result
      audit.allowed(session, { mechanism, isByToken }, `${shown(result.principal)} has logged in`)
      // A logout may have come between two steps of the login.
      this.checkEnded(session)
    }
    const onFailure = (mechanism: string | null, failure: Failure) => this.#onFailure(session, mechanism, failure)
    const credentials = this.#credentialsOf(listenerName)
    session.login = new Login({ settings, credentials, clock, random, onSuccess, onFailure }, known.login)
    return session
  }

  /** Resolves to null unless there is a SASL listener that accepts the credentials in this Authorization header. */
  async authenticateHttp(listenerName: string | undefined, authorization: string, who: Who): Promise<Identity | null> {
    const { listeners, counters, clock, random } = this.#options
    try {
      if (listenerName === undefined) throw new LoginError('the header does not have millrace.http.token')
      const context = {
        credentials: this.#credentialsOf(listenerName),
        wallMs: clock.wallMs,
        randomBytes: random.bytes,
      }
      const identity = await httpLogin(authorization, listeners[listenerName]!.sasl!.mechanisms, context)
      counters.add(COUNTER.logins, 1)
      return identity
    } catch (error) {
      if (!(error instanceof LoginError)) throw error
      this.#onFailure(who, 'HTTP', error)
      return null
    }
  }

  get #hasAllUsers(): boolean {
    return this.#options.isCurrent() && this.#image !== null && this.#image.features.size > 0
  }

  #whyEnded(principal: string, proof: Proof): string | null {
    const image = this.#image
    const { credential } = proof
    if (credential?.type === 'signing-key' && this.#withdrawnKeys.has(credential.id))
      return 'its signing key is withdrawn'
    if (image === null) return null
    const isDeleted = this.#hasAllUsers && !image.security.users.has(principal.slice('User:'.length))
    if (credential?.type === 'password' && isDeleted) return 'its user is deleted'
    // A token's life may have been shortened since the login.
    const endMs =
      credential?.type === 'token' ? (image.security.tokens.get(credential.id)?.expirationTimestamp ?? 0) : null
    if (endMs !== null && endMs <= this.#options.clock.wallMs()) return 'its delegation token has ended'
    return isLoggedOut(image, principal, proof) ? 'an administrator has logged it out' : null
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
        const credential = { type: 'token', id: tokenId } as const
        const identity = { principal: token.owner, expiresAtMs: token.expirationTimestamp, isByToken: true, credential }
        return { ...(await tokens.scramKeysOf(token, mechanism)), identity }
      },
      verifyJwt: (token) => verifyJwt(listenerName, token),
    }
  }
}
