// The server's side of PLAIN (RFC 4616). Its users stand in the listener's JAAS configuration.
import { createHash, timingSafeEqual } from 'node:crypto'
import {
  type ExchangeContext,
  LoginError,
  NO_TOKEN,
  requireOwnAuthorizationId,
  type ServerExchange,
  textOf,
} from './exchange.ts'

const REJECTED = 'Authentication failed: Invalid username or password'

export async function* plainExchange(token: Uint8Array, { settings }: ExchangeContext): ServerExchange {
  const [authorizationId, user, password, more] = textOf(token).split('\0', 4)
  if (!user || !password || more !== undefined) {
    const why = 'the token is not an authorization id, a user name and a password'
    throw new LoginError(why, null, `Authentication failed: ${why}`)
  }
  const expected = settings.users.findLast(([name]) => name === user)?.[1]
  // Digests have one length, so the comparison takes the same time for every password and for an unknown user.
  const isEqual = timingSafeEqual(digestOf(password), digestOf(expected ?? ''))
  if (expected === undefined) throw new LoginError('the user is unknown', user, REJECTED)
  if (!isEqual) throw new LoginError('the password is wrong', user, REJECTED)
  requireOwnAuthorizationId(authorizationId!, user)
  return { identity: { principal: `User:${user}`, expiresAtMs: null, isByToken: false }, token: NO_TOKEN }
}

function digestOf(text: string): Buffer {
  return createHash('sha256').update(text).digest()
}
