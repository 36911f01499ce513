// The server's side of OAUTHBEARER (RFC 7628, KIP-255). Extensions are ignored.
import { unescapeName } from '../scram.ts'
import {
  type ExchangeContext,
  identityOfJwt,
  LoginError,
  NO_TOKEN,
  requireOwnAuthorizationId,
  type ServerExchange,
  textOf,
} from './exchange.ts'

const SEPARATOR = '\x01'
const HEADER = /^n,(?:a=([^,]+))?,$/
const BEARER = /^auth=bearer +([\w~+/.-]+=*)$/i
const INVALID_TOKEN = '{"status":"invalid_token"}'

export async function* oauthBearerExchange(first: Uint8Array, { credentials }: ExchangeContext): ServerExchange {
  const [header = '', ...pairs] = textOf(first).split(SEPARATOR, 256)
  const [isHeader, escapedId = ''] = HEADER.exec(header) ?? []
  const authorizationId = unescapeName(escapedId)
  const [, jwt] = BEARER.exec(pairs.find((pair) => pair.startsWith('auth=')) ?? '') ?? []
  if (isHeader === undefined || authorizationId === null || jwt === undefined) {
    throw new LoginError('the token is not an OAUTHBEARER message')
  }
  const verdict = await credentials.verifyJwt(jwt)
  if ('problem' in verdict) {
    // The client must acknowledge the error before the login fails.
    yield Buffer.from(INVALID_TOKEN)
    throw new LoginError(verdict.problem, null, INVALID_TOKEN)
  }
  requireOwnAuthorizationId(authorizationId, verdict.subject)
  return { identity: identityOfJwt(verdict), token: NO_TOKEN }
}
