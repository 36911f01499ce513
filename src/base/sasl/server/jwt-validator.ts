// Validates the bearer tokens of one listener (KIP-768): the signature by the identity provider's published keys
// (JWKS), the issuer, the audience and the times. Unsigned tokens and shared secrets are never accepted.
//
// Owner: the control thread. Signatures are checked on Node's thread pool.
import { fileURLToPath } from 'node:url'
import type { JWTVerifyGetKey } from 'jose'
import type { JwtSettings } from '../../config/security/security-settings.ts'
import { boundedBytes } from '../../lib/bounded-bytes.ts'
import type { Clock } from '../../lib/env.ts'
import { askIssuer } from '../issuer-request.ts'
import type { JwtVerdict } from './exchange.ts'

const ALGORITHMS = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519']
const TOKEN_CHARACTERS_MAX = 64 << 10
/** Further logins fail at once, so that strangers cannot fill the thread pool. */
const IN_FLIGHT_MAX = 1024
/** Unknown key ids refresh the keys this often at most. */
const REFRESH_MS_MIN = 60_000
/** A fetch that has failed is retried this soon. */
const RETRY_MS = 1000
const FETCH_MS_MAX = 10_000
const JWKS_BYTES_MAX = 1 << 20

export class JwtValidator {
  readonly #settings: JwtSettings
  readonly #clock: Clock
  readonly #onProblem: (what: string) => void
  /** It is null until a fetch has succeeded. Keys stay in use while their provider is down. */
  #keys: JWTVerifyGetKey | null = null
  #fetching: Promise<void> | null = null
  #staleAtMs = Number.NEGATIVE_INFINITY
  #mayRefreshAtMs = Number.NEGATIVE_INFINITY
  #inFlight = 0

  constructor(settings: JwtSettings, clock: Clock, onProblem: (what: string) => void) {
    this.#settings = settings
    this.#clock = clock
    this.#onProblem = onProblem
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
    const refreshed = this.#clock.nowMs() >= this.#staleAtMs ? this.refresh() : null
    if (this.#keys === null) await refreshed
    if (this.#keys === null) return { problem: 'the keys of sasl.oauthbearer.jwks.endpoint.url could not be fetched' }
    const { jwtVerify } = await import('jose')
    const { payload } = await jwtVerify(token, this.#keyOf, {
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
    return { subject: subject.trim(), expiresAtMs: payload.exp! * 1000 }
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
      this.#keys = createLocalJWKSet(JSON.parse(text))
      this.#staleAtMs = this.#clock.nowMs() + this.#settings.refreshMs
    } catch (error) {
      this.#staleAtMs = this.#clock.nowMs() + RETRY_MS
      this.#onProblem(`the keys of sasl.oauthbearer.jwks.endpoint.url cannot be read: ${(error as Error).message}`)
    }
  }
}

async function readKeys({ jwksUrl, issuerTls: tls }: JwtSettings): Promise<string> {
  const url = new URL(jwksUrl)
  if (url.protocol === 'file:') {
    const file = process.getBuiltinModule('node:fs').createReadStream(fileURLToPath(url))
    return new TextDecoder().decode(await boundedBytes(file, JWKS_BYTES_MAX))
  }
  const { status, text } = await askIssuer(url, { tls, timeoutMs: FETCH_MS_MAX, bytesMax: JWKS_BYTES_MAX })
  if (status >= 300) throw new Error(`the server responded with status ${status}`)
  return text
}
