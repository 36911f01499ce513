// Sends a request to a schema registry, with the TLS settings and the login that the client has for the brokers.
import type { RequestOptions } from 'node:https'
import { isLoopback } from '../base/config/listeners.ts'
import { sendHttp } from '../base/http/client.ts'
import { contextOptionsOf } from '../base/native/node-tls-options.ts'
import { bearerTokenOf } from '../base/sasl/client/bearer-token.ts'
import type { ClientSecurity } from './security.ts'

const TIMEOUT_MS = 40_000
const RESPONSE_BYTES_MAX = 128 << 20

/** The brokers' login never crosses a network without TLS. The caller checks this first. */
export function mayLogIn({ username, protocol, hostname }: URL, { login }: ClientSecurity): boolean {
  return login === null || username !== '' || protocol !== 'http:' || isLoopback(hostname.replace(/^\[|\]$/g, ''))
}

/** Rejects unless the response is JSON. */
export async function callRegistry(
  url: URL,
  { tls, login }: ClientSecurity,
  method: string,
  path: string,
  body?: object,
) {
  // That name is the brokers'.
  const { servername: _, ...forRegistry } = tls?.forNode ?? {}
  const { status, headers, bytes } = await sendHttp(url, {
    method,
    path: url.pathname.replace(/\/$/, '') + path,
    body: body && JSON.stringify(body),
    timeoutMs: TIMEOUT_MS,
    responseBytesMax: RESPONSE_BYTES_MAX,
    headers: { 'content-type': 'application/vnd.schemaregistry.v1+json', ...(await authorizationOf(url, login)) },
    ...(tls && contextOptionsOf(tls)),
    ...(tls?.checksHostName === false && { checkServerIdentity: () => undefined }),
    ...(forRegistry as RequestOptions),
  })
  if (!headers['content-type']?.includes('json')) throw new Error(`status ${status}, and no JSON`)
  return { status, result: JSON.parse(bytes.toString()) }
}

/** Node sends the credentials of a URL itself. */
async function authorizationOf({ username }: URL, login: ClientSecurity['login']): Promise<{ authorization?: string }> {
  if (login === null || username !== '') return {}
  if (login.mechanism === 'OAUTHBEARER') return { authorization: `Bearer ${await bearerTokenOf(login)}` }
  return { authorization: `Basic ${Buffer.from(`${login.username}:${login.password}`).toString('base64')}` }
}
