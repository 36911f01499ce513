// An OAuth server on loopback: it serves its JWKS, and issues signed JWTs for client credentials.
import { generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { createServer as createTlsServer, type ServerOptions } from 'node:https'
import type { AddressInfo } from 'node:net'
import type { NodeSettings } from './settings.ts'

const ISSUER = 'https://issuer.example'
const AUDIENCE = 'brokers'

export interface TokenIssuer {
  /** The client's id becomes the subject of its token. */
  readonly tokenUrl: string
  readonly jwksUrl: string
  /** With these a node accepts the issuer's tokens. */
  readonly settings: NodeSettings
  issue(subject: string): string
  /** The JWKS is empty from now on. */
  withdrawKey(): void
  close(): void
}

/**
 * A client with another secret than `clientSecret` gets a token with a forged signature, so that the broker has to
 * reject it.
 */
export async function startTokenIssuer(clientSecret: string, tls?: ServerOptions): Promise<TokenIssuer> {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const issue = (sub: string, isForged = false) => {
    const iat = Math.floor(Date.now() / 1000)
    const parts = [
      { alg: 'RS256', kid: 'only' },
      { sub, iat, exp: iat + 3600, iss: ISSUER, aud: AUDIENCE },
    ]
    const signed = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')
    return `${signed}.${sign('sha256', Buffer.from(isForged ? 'another text' : signed), privateKey).toString('base64url')}`
  }
  let keys = [{ ...publicKey.export({ format: 'jwk' }), kid: 'only', alg: 'RS256', use: 'sig' }]
  const withdrawKey = () => {
    keys = []
  }
  const respond: RequestListener = (request, response) => {
    const basic = request.headers.authorization?.replace(/^Basic /, '') ?? ''
    const [id = '', secret] = Buffer.from(basic, 'base64').toString().split(':')
    const body =
      request.url === '/jwks'
        ? { keys }
        : { access_token: issue(id, secret !== clientSecret), token_type: 'Bearer', expires_in: 3600 }
    request.resume().on('end', () => response.setHeader('content-type', 'application/json').end(JSON.stringify(body)))
  }
  const server = tls ? createTlsServer(tls, respond) : createServer(respond)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const root = `${tls ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`
  const jwksUrl = `${root}/jwks`
  const settings = {
    'sasl.oauthbearer.jwks.endpoint.url': jwksUrl,
    'sasl.oauthbearer.expected.issuer': ISSUER,
    'sasl.oauthbearer.expected.audience': AUDIENCE,
  }
  return {
    tokenUrl: `${root}/token`,
    jwksUrl,
    settings,
    issue,
    withdrawKey,
    close: () => server.close().closeAllConnections(),
  }
}
