// The client's side of the SASL mechanisms, without a transport. The caller carries the tokens to the server and back.
import type { LoginSettings } from '../../config/security/security-settings.ts'
import { bearerTokenOf, forgetBearerToken, type GivenToken } from './bearer-token.ts'
import { scramExchange } from './scram-exchange.ts'

/** Salted passwords and bearer tokens are cached by this object, so connections that share it share them. */
export type Login = LoginSettings | GivenToken

/**
 * Yields each token to send, and gets the server's response. It returns when the login is complete, and throws an Error
 * that says why if the login fails.
 */
export type SaslExchange = AsyncGenerator<Uint8Array, void, Uint8Array>

/** It separates the fields of an OAUTHBEARER message (RFC 7628). Alone, it acknowledges an error. */
const SEPARATOR = '\x01'

export async function* saslExchange(login: Login): SaslExchange {
  if (login.mechanism === 'OAUTHBEARER') yield* bearerExchange(login)
  else if (login.mechanism === 'PLAIN') yield plainToken(login.username, login.password)
  else yield* scramExchange(login)
}

function plainToken(username: string, password: string): Uint8Array {
  if (`${username}${password}`.includes('\0')) throw new Error('PLAIN allows no NUL character in a name or a password')
  return Buffer.from(`\0${username}\0${password}`)
}

async function* bearerExchange(login: Extract<Login, { mechanism: 'OAUTHBEARER' }>): SaslExchange {
  const extensions = Object.entries(('token' in login && login.extensions) || {}).map((pair) => pair.join('='))
  const fields = ['n,,', `auth=Bearer ${await bearerTokenOf(login)}`, ...extensions]
  const response = yield Buffer.from(`${fields.join(SEPARATOR)}${SEPARATOR}${SEPARATOR}`)
  if (response.length === 0) return
  forgetBearerToken(login)
  yield Buffer.from(SEPARATOR)
  throw new Error('the broker rejected the token')
}
