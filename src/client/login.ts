// A connection's SASL session: the login, and the re-authentication before the session ends (KIP-368).
//
// There is no timer. A broker keeps an idle connection whose session has ended, so the first request that is due
// re-authenticates.

import { realClock } from '../base/lib/real-env.ts'
import { setTimeout } from '../base/lib/timers.ts'
import { ErrorCode, errorName } from '../base/model/error-codes.ts'
import { TokenUnavailableError } from '../base/sasl/client/bearer-token.ts'
import { type Login, saslExchange } from '../base/sasl/client/exchange.ts'
import { saslHandshakeApi } from '../base/wire/generated/17-sasl-handshake.ts'
import { saslAuthenticateApi } from '../base/wire/generated/36-sasl-authenticate.ts'
import type { ClientApi } from './apis.ts'
import { AuthenticationError, ConnectionError } from './connection.ts'
import { printableText } from './tls-socket.ts'

export type Call = <Request, Response>(api: ClientApi<Request, Response>, request: Request) => Promise<Response>

/** The rest of the session is for the requests that are on their way. */
const RENEWAL_SHARE = 0.8
/** A broker closes a connection that re-authenticates more often. */
const INTERVAL_MS_MIN = 1010
/** After version 0 the tokens would go without headers. */
const HANDSHAKE = { ...saslHandshakeApi, minVersion: 1 }

/** The broker has rejected the credentials. Other authentication errors are about certificates. */
export class LoginError extends AuthenticationError {}

export class SaslSession {
  readonly #login: Login
  readonly #broker: string
  #renewAtMs = Number.POSITIVE_INFINITY
  #loggedInMs = Number.NEGATIVE_INFINITY

  constructor(login: Login, broker: string) {
    this.#login = login
    this.#broker = broker
  }

  /** The broker reads a request only after the pause of a quota. */
  isDue(pausedUntilMs = 0): boolean {
    return Math.max(realClock.nowMs(), pausedUntilMs) >= this.#renewAtMs
  }

  /**
   * No other request may be sent until it settles. Rejects with an `AuthenticationError` if another attempt would fail
   * too.
   */
  async logIn(call: Call): Promise<void> {
    this.#renewAtMs = Number.POSITIVE_INFINITY
    const waitMs = this.#loggedInMs + INTERVAL_MS_MIN - realClock.nowMs()
    if (waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs).unref())
    try {
      await this.#exchange(call)
      this.#loggedInMs = realClock.nowMs()
    } catch (error) {
      const message = `cannot log in to ${this.#broker} ${identityOf(this.#login)}: ${(error as Error)?.message ?? error}`
      if (error instanceof AuthenticationError) throw error
      const mayPass = error instanceof ConnectionError || error instanceof TokenUnavailableError
      throw mayPass ? new ConnectionError(message) : new LoginError(message)
    }
  }

  async #exchange(call: Call): Promise<void> {
    const exchange = saslExchange(this.#login)
    // The first token may take a while to get, and the broker's time limit begins with the handshake.
    let step = await exchange.next()
    await this.#handshake(call)
    while (!step.done) {
      const sentMs = realClock.nowMs()
      const response = await call(saslAuthenticateApi, { authBytes: step.value })
      if (response.errorCode !== ErrorCode.None) throw new Error(this.#refusalOf(response))
      step = await exchange.next(response.authBytes)
      const { sessionLifetimeMs } = response
      if (step.done && sessionLifetimeMs > 0) this.#renewAtMs = sentMs + sessionLifetimeMs * RENEWAL_SHARE
    }
  }

  async #handshake(call: Call): Promise<void> {
    const { errorCode, mechanisms } = await call(HANDSHAKE, { mechanism: this.#login.mechanism })
    if (errorCode === ErrorCode.UnsupportedSaslMechanism) {
      throw new Error(`the listener does not enable that mechanism: use ${printableText(mechanisms.join(' or '))}`)
    }
    if (errorCode === ErrorCode.IllegalSaslState) {
      throw new Error('the listener has no SASL: connect without a login (security.protocol SSL or PLAINTEXT)')
    }
    if (errorCode !== ErrorCode.None) throw new Error(errorName(errorCode))
  }

  #refusalOf({ errorCode, errorMessage }: { errorCode: number; errorMessage: string | null }): string {
    const reason = errorMessage ? printableText(errorMessage) : errorName(errorCode)
    if (errorCode !== ErrorCode.SaslAuthenticationFailed) return reason
    const login = this.#login
    if (login.mechanism === 'OAUTHBEARER') return `check the token's expiry, issuer and audience (${reason})`
    return `check ${login.isDelegationToken ? "the token's id, HMAC and expiry" : 'the user name and the password'} (${reason})`
  }
}

function identityOf(login: Login): string {
  return login.mechanism === 'OAUTHBEARER'
    ? 'with OAUTHBEARER'
    : `as ${printableText(login.username)} with ${login.mechanism}`
}
