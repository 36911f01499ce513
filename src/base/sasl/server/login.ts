// The SASL state of one connection: its first login, and its re-authentications (KIP-368).
//
//   new ── ApiVersions ──► versioned ── SaslHandshake ──► exchanging ── tokens ──► complete ── SaslHandshake ──►
//   exchanging
//
// Owner: the thread of the connection, which takes one step at a time and closes the connection once the state is
// `failed`.
import type { MechanismSettings, SaslMechanism, SaslSettings } from '../../config/security/security-settings.ts'
import type { Clock, Random } from '../../lib/env.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { type SaslHandshakeResponse, saslHandshakeApi } from '../../wire/generated/17-sasl-handshake.ts'
import { apiVersionsApi } from '../../wire/generated/18-api-versions.ts'
import { type SaslAuthenticateResponse, saslAuthenticateApi } from '../../wire/generated/36-sasl-authenticate.ts'
import {
  type Credentials,
  type ExchangeContext,
  type Identity,
  LoginError,
  NO_TOKEN,
  type ServerExchange,
} from './exchange.ts'
import { oauthBearerExchange } from './oauthbearer.ts'
import { plainExchange } from './plain.ts'
import { scramExchange } from './scram.ts'

const EXCHANGES: Record<SaslMechanism, (first: Uint8Array, context: ExchangeContext) => ServerExchange> = {
  PLAIN: plainExchange,
  'SCRAM-SHA-256': scramExchange,
  'SCRAM-SHA-512': scramExchange,
  OAUTHBEARER: oauthBearerExchange,
}

/** A connection may begin one re-authentication in this time. */
const REAUTHENTICATION_MS_MIN = 1000

export const ILLEGAL_HANDSHAKE: SaslHandshakeResponse = { errorCode: ErrorCode.IllegalSaslState, mechanisms: [] }
export const ILLEGAL_TOKEN = failure(
  ErrorCode.IllegalSaslState,
  'SaslAuthenticate request received after successful authentication',
)

/** A complete login. Plain data: it moves between shards with its connection. */
export interface LoginResult extends Identity {
  readonly mechanism: SaslMechanism
}

export interface LoginOptions {
  readonly settings: SaslSettings
  readonly credentials: Credentials
  readonly clock: Pick<Clock, 'wallMs' | 'sleep'>
  readonly random: Pick<Random, 'bytes'>
  onSuccess(result: LoginResult): void
  onFailure(mechanism: string | null, error: LoginError): void
}

export class Login {
  readonly #options: LoginOptions
  #state: 'new' | 'versioned' | 'exchanging' | 'complete' | 'failed'
  #mechanism: MechanismSettings | null = null
  #exchange: ServerExchange | null = null
  #isRaw = false
  #reauthenticatedAtMs = Number.NEGATIVE_INFINITY
  /** The last request came between the tokens of the login, which has failed for that. */
  isInterrupted = false
  /** The last login that succeeded. Its `expiresAtMs` is the end of the session. */
  result: LoginResult | null

  constructor(options: LoginOptions, result: LoginResult | null = null) {
    this.#options = options
    this.result = result
    this.#state = result === null ? 'new' : 'complete'
  }

  get isComplete(): boolean {
    return this.#state === 'complete'
  }

  get hasFailed(): boolean {
    return this.#state === 'failed'
  }

  /** After SaslHandshake version 0, the next frame is a token without a request header. */
  get expectsRawToken(): boolean {
    return this.#isRaw && this.#state === 'exchanging'
  }

  /** The limit on a frame during a login. */
  get frameBytesMax(): number {
    return this.#options.settings.frameBytesMax
  }

  /** Whether a request may be decoded now. If not, the login has failed. */
  admits(apiKey: number, isKnownVersion: boolean, frameBytes: number): boolean {
    if (this.#state === 'complete') {
      const { expiresAtMs } = this.result!
      if (expiresAtMs === null || apiKey === saslHandshakeApi.key || this.#options.clock.wallMs() <= expiresAtMs)
        return true
      return this.#reject('the session has expired, and the client did not re-authenticate')
    }
    this.isInterrupted = false
    if (this.#state === 'failed') return false
    if (frameBytes > this.frameBytesMax) return this.#reject('a request is longer than sasl.server.max.receive.size')
    if (this.#state === 'exchanging') {
      this.isInterrupted = apiKey !== saslAuthenticateApi.key
      return !this.isInterrupted || this.#reject(`API key ${apiKey} came in the middle of the login`)
    }
    if (apiKey === saslHandshakeApi.key) return true
    if (apiKey !== apiVersionsApi.key)
      return this.#reject(`API key ${apiKey} came before a login: the client needs SASL`)
    if (this.#state === 'versioned') return this.#reject('ApiVersions came twice before a login')
    // A client that is told which versions exist may ask again.
    if (isKnownVersion) this.#state = 'versioned'
    return true
  }

  async handshake(name: string, apiVersion: number): Promise<SaslHandshakeResponse> {
    const { settings, clock } = this.#options
    if (this.result !== null) {
      const isTooSoon = Math.abs(clock.wallMs() - this.#reauthenticatedAtMs) < REAUTHENTICATION_MS_MIN
      if (this.result.expiresAtMs === null || apiVersion === 0 || isTooSoon) return ILLEGAL_HANDSHAKE
      this.#reauthenticatedAtMs = clock.wallMs()
    }
    const mechanisms = settings.mechanisms.map((each) => each.name)
    this.#mechanism = settings.mechanisms.find((each) => each.name === name) ?? null
    if (this.#mechanism === null) {
      await this.#fail(
        new LoginError(`the client's mechanism is not enabled: the listener has ${mechanisms.join(', ')}`),
      )
      return { errorCode: ErrorCode.UnsupportedSaslMechanism, mechanisms }
    }
    this.#state = 'exchanging'
    this.#exchange = null
    this.#isRaw = apiVersion === 0
    return { errorCode: ErrorCode.None, mechanisms }
  }

  async authenticate(token: Uint8Array): Promise<SaslAuthenticateResponse> {
    if (this.#state !== 'exchanging') return ILLEGAL_TOKEN
    const { credentials, clock, random } = this.#options
    const settings = this.#mechanism!
    const context = {
      settings,
      credentials,
      wallMs: () => clock.wallMs(),
      randomBytes: (count: number) => random.bytes(count),
    }
    this.#exchange ??= EXCHANGES[settings.name](token, context)
    try {
      const step = await this.#exchange.next(token)
      const [authBytes, sessionLifetimeMs] = step.done
        ? [step.value.token, this.#complete(step.value.identity)]
        : [step.value, 0]
      return { errorCode: ErrorCode.None, errorMessage: null, authBytes, sessionLifetimeMs }
    } catch (error) {
      if (!(error instanceof LoginError)) throw error
      await this.#fail(error)
      const message =
        error.forClient ?? `Authentication failed: invalid credentials for SASL mechanism ${settings.name}`
      return failure(ErrorCode.SaslAuthenticationFailed, message)
    }
  }

  /** Returns the session's lifetime, or 0 if it has no end. */
  #complete(identity: Identity): number {
    const { name: mechanism, reauthMs } = this.#mechanism!
    const { result: earlier } = this
    if (earlier !== null && (earlier.principal !== identity.principal || earlier.mechanism !== mechanism)) {
      const why = 'the principal and the mechanism cannot change during re-authentication'
      throw new LoginError(why, identity.principal, `Authentication failed: ${why}`)
    }
    const nowMs = this.#options.clock.wallMs()
    const endMs = Math.min(
      identity.expiresAtMs ?? Number.POSITIVE_INFINITY,
      reauthMs > 0 ? nowMs + reauthMs : Number.POSITIVE_INFINITY,
    )
    // A token that is valid only thanks to the clock skew must not get a session without an end.
    const lifetimeMs =
      endMs === Number.POSITIVE_INFINITY ? 0 : Math.min(Math.max(1, Math.floor(endMs - nowMs)), Number.MAX_SAFE_INTEGER)
    this.result = { ...identity, mechanism, expiresAtMs: lifetimeMs === 0 ? null : nowMs + lifetimeMs }
    this.#state = 'complete'
    this.#exchange = null
    this.#options.onSuccess(this.result)
    return lifetimeMs
  }

  #reject(why: string): false {
    this.#end(new LoginError(why, this.result?.principal))
    return false
  }

  /** The delay slows down whoever guesses passwords. */
  #fail(error: LoginError): Promise<void> {
    this.#end(error)
    return this.#options.clock.sleep(this.#options.settings.failureDelayMs)
  }

  #end(error: LoginError): void {
    this.#state = 'failed'
    this.#exchange = null
    this.#options.onFailure(this.#mechanism?.name ?? null, error)
  }
}

function failure(errorCode: ErrorCode, errorMessage: string): SaslAuthenticateResponse {
  return { errorCode, errorMessage, authBytes: NO_TOKEN, sessionLifetimeMs: 0 }
}
