// Validates the bearer tokens of one listener (KIP-768): the signature by the identity provider's published keys
// (JWKS), the issuer, the audience and the times. Unsigned tokens and shared secrets are never accepted.
//
// Owner: the control thread. Signatures are checked on Node's thread pool.
//
// Invariant: a key is trusted only while the provider lists it, or for a limited time while the provider is down.
import { createHash } from 'node:crypto'
import { fileURLToPath } from 'node:url'
import type { calculateJwkThumbprint, JSONWebKeySet, JWTVerifyGetKey, JWTVerifyOptions } from 'jose'
import type { JwtSettings } from '../../config/security/security-settings.ts'
import { backoffMsAfter } from '../../lib/backoff.ts'
import { boundedBytes } from '../../lib/bounded-bytes.ts'
import type { Clock } from '../../lib/env.ts'
import { TIMER_MS_MAX } from '../../lib/timers.ts'
import { decodeText } from '../../lib/utf8-text.ts'
import { askIssuer } from '../issuer-request.ts'
import type { JwtVerdict } from './exchange.ts'

const ALGORITHMS = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519']
const TOKEN_CHARACTERS_MAX = 64 << 10
/** Further logins fail at once, so that strangers cannot fill the thread pool. */
const IN_FLIGHT_MAX = 1024
/** Unknown key ids refresh the keys this often at most. */
const REFRESH_MS_MIN = 60_000
/** A fetch that has failed is retried this soon, and then ever more slowly. */
const RETRY_MS_MIN = 1000
const RETRY_MS_MAX = 60_000
/** An interval of 0 must not keep the thread and the provider busy. */
const INTERVAL_MS_MIN = 100
/** Keys stay in use this long after a fetch was due. That outlasts an outage and the usual token, but no neglect. */
export const OUTAGE_MS_MAX = 24 * 3_600_000
/** Sessions of a key that was withdrawn longer ago have long been closed. */
const WITHDRAWN_MAX = 1000
const FETCH_MS_MAX = 10_000
const JWKS_BYTES_MAX = 1 << 20

/** A shared secret is never one. */
type SigningKey = Parameters<typeof calculateJwkThumbprint>[0]

export interface KeyEvents {
  onProblem(what: string): void
  /** `withdrawnKeys` has changed. */
  onWithdrawn(): void
}

export class JwtValidator {
  /** The ids of the keys that the provider has listed, and lists no longer. The oldest comes first. */
  withdrawnKeys: readonly string[] = []
  readonly #settings: JwtSettings
  readonly #clock: Clock
  readonly #events: KeyEvents
  #keys: JWTVerifyGetKey | null = null
  #keyIds: readonly string[] = []
  #fetching: Promise<void> | null = null
  #trustedUntilMs = Number.NEGATIVE_INFINITY
  #mayRetryAtMs = Number.NEGATIVE_INFINITY
  #mayRefreshAtMs = Number.NEGATIVE_INFINITY
  /** The number of fetches that have failed since the last good one. */
  #failures = 0
  #inFlight = 0
  #isClosed = false

  constructor(settings: JwtSettings, clock: Clock, events: KeyEvents) {
    this.#settings = settings
    this.#clock = clock
    this.#events = events
  }

  /** Fetches the keys now, and then on a timer until `close`. Never rejects. */
  async follow(): Promise<void> {
    while (!this.#isClosed) {
      await this.refresh()
      const retryMs =
        this.#failures === 0 ? TIMER_MS_MAX : backoffMsAfter(this.#failures - 1, RETRY_MS_MIN, RETRY_MS_MAX)
      await this.#clock.sleep(Math.max(INTERVAL_MS_MIN, Math.min(this.#settings.refreshMs, retryMs)))
    }
  }

  close(): void {
    this.#isClosed = true
  }

  /** Fetches the keys. Never rejects. */
  refresh(): Promise<void> {
    this.#fetching ??= this.#fetch().finally(() => {
      this.#fetching = null
    })
    return this.#fetching
  }

  /** Never rejects. A problem quotes nothing of the token. */
  async verify(token: string): Promise<JwtVerdict> {
    if (token.length > TOKEN_CHARACTERS_MAX) return { problem: 'the bearer token is too long' }
    if (this.#inFlight >= IN_FLIGHT_MAX) return { problem: 'too many bearer tokens are being checked' }
    this.#inFlight++
    try {
      return await this.#verify(token)
    } catch (error) {
      const { code = '', message } = error as NodeJS.ErrnoException
      const isOfClaims = /^ERR_(JWT_EXPIRED|JWT_CLAIM|JWKS|JWS_SIGNATURE|JOSE_ALG)/.test(code)
      return { problem: `the bearer token is invalid: ${isOfClaims ? message : 'it is no signed JWT'}` }
    } finally {
      this.#inFlight--
    }
  }

  async #verify(token: string): Promise<JwtVerdict> {
    const { issuer, audiences, subjectClaim, clockSkewSeconds } = this.#settings
    const hasKeys = () => this.#clock.nowMs() < this.#trustedUntilMs
    if (!hasKeys() && this.#clock.nowMs() >= this.#mayRetryAtMs) await this.refresh()
    if (!hasKeys()) return { problem: 'the keys of sasl.oauthbearer.jwks.endpoint.url could not be fetched' }
    const { payload, key } = await verifyByAnyKey(token, this.#keyOf, {
      algorithms: ALGORITHMS,
      issuer,
      audience: [...audiences],
      requiredClaims: ['exp', 'iat'],
      clockTolerance: clockSkewSeconds,
      currentDate: new Date(this.#clock.wallMs()),
    })
    const subject = payload[subjectClaim]
    if (typeof subject !== 'string' || subject.trim() === '')
      return { problem: `the bearer token has no "${subjectClaim}" claim` }
    const keyId = await this.#idOf(key as SigningKey)
    if (this.withdrawnKeys.includes(keyId)) return { problem: 'the key of the bearer token has been withdrawn' }
    return { subject: subject.trim(), expiresAtMs: payload.exp! * 1000, keyId }
  }

  /** A provider may give a new key the `kid` of an old one, and two providers may list the same key. */
  async #idOf(key: SigningKey): Promise<string> {
    const thumbprint = await (await import('jose')).calculateJwkThumbprint(key)
    return createHash('sha256').update(`${thumbprint} ${this.#settings.jwksUrl}`).digest('base64')
  }

  /** A key that is unknown may be new. */
  readonly #keyOf: JWTVerifyGetKey = async (header, token) => {
    try {
      return await this.#keys!(header, token)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ERR_JWKS_NO_MATCHING_KEY') throw error
      if (this.#clock.nowMs() >= this.#mayRefreshAtMs) {
        this.#mayRefreshAtMs = this.#clock.nowMs() + REFRESH_MS_MIN
        this.refresh()
      }
      await this.#fetching
      return this.#keys!(header, token)
    }
  }

  async #fetch(): Promise<void> {
    try {
      const { createLocalJWKSet } = await import('jose')
      const text = await readKeys(this.#settings)
      // A file that is no JSON may be a secret, which JSON.parse would quote.
      if (!text.trimStart().startsWith('{')) throw new Error('it is no JSON object')
      const listed: JSONWebKeySet = JSON.parse(text)
      const keys = createLocalJWKSet(listed)
      // A key without a thumbprint is of a type that signs no token here.
      const ids = await Promise.all(listed.keys.map((key) => this.#idOf(key).catch(() => [])))
      this.#keys = keys
      this.#trustedUntilMs = this.#clock.nowMs() + this.#settings.refreshMs + OUTAGE_MS_MAX
      this.#failures = 0
      this.#noteListed(ids.flat())
    } catch (error) {
      this.#failures++
      this.#mayRetryAtMs = this.#clock.nowMs() + RETRY_MS_MIN
      this.#events.onProblem(
        `the keys of sasl.oauthbearer.jwks.endpoint.url cannot be read: ${(error as Error).message}`,
      )
    }
  }

  #noteListed(ids: readonly string[]): void {
    const listed = new Set(ids)
    const before = this.withdrawnKeys
    this.withdrawnKeys = [...before, ...this.#keyIds].filter((id) => !listed.has(id)).slice(-WITHDRAWN_MAX)
    this.#keyIds = ids
    if (`${before}` !== `${this.withdrawnKeys}`) this.#events.onWithdrawn()
  }
}

/** Several keys may fit the token's header: one is listed twice, two have one `kid`, or the token names none. */
async function verifyByAnyKey(token: string, keyOf: JWTVerifyGetKey, options: JWTVerifyOptions) {
  const { errors, jwtVerify } = await import('jose')
  try {
    return await jwtVerify(token, keyOf, options)
  } catch (error) {
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error
    for await (const key of error) {
      try {
        return { ...(await jwtVerify(token, key, options)), key }
      } catch (failure) {
        if (!(failure instanceof errors.JWSSignatureVerificationFailed)) throw failure
      }
    }
    throw new errors.JWSSignatureVerificationFailed()
  }
}

async function readKeys({ jwksUrl, issuerTls: tls }: JwtSettings): Promise<string> {
  const url = new URL(jwksUrl)
  if (url.protocol === 'file:') {
    const file = process.getBuiltinModule('node:fs').createReadStream(fileURLToPath(url))
    return decodeText(await boundedBytes(file, JWKS_BYTES_MAX))
  }
  const { status, text } = await askIssuer(url, { tls, timeoutMs: FETCH_MS_MAX, bytesMax: JWKS_BYTES_MAX })
  if (status >= 300) throw new Error(`the server responded with status ${status}`)
  return text
}
