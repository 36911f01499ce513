// Checks a user's credentials by logging in to the node's SASL listener. The console knows no users of its own.

import type { SaslMechanism } from '../../base/config/security/security-settings.ts'
import type { Calls } from '../../base/lib/thread-calls.ts'
import { LoginError } from '../../client/login.ts'
import { connectTo } from '../../client/routing/connect.ts'
import type { LoginRoute } from '../../server/broker/http/console-node.ts'
import type { ConsoleHost } from '../../server/broker/http/console-thread.ts'
import { CLIENT } from './broker-link.ts'
import { BadRequest, type Body } from './query.ts'
import type { LoginMethod } from './responses.ts'

/** Sealed credentials travel in a header, and Node accepts 16 KiB of headers. */
const CREDENTIALS_BYTES_MAX = 8192
const SCRAMS = ['SCRAM-SHA-512', 'SCRAM-SHA-256'] as const

export type Credentials =
  | { readonly mechanism: Exclude<SaslMechanism, 'OAUTHBEARER'>; readonly username: string; readonly password: string }
  | { readonly mechanism: 'OAUTHBEARER'; readonly token: string }

export function methodsOf(route: LoginRoute | null): LoginMethod[] {
  return [...new Set(route?.mechanisms.map((name) => (name === 'OAUTHBEARER' ? 'jwt' : 'password')))]
}

/**
 * Resolves to null if the broker rejects the credentials. Each mechanism is tried, because a user may have only one.
 */
export async function logIn(route: LoginRoute, body: Body, host: Pick<Calls<ConsoleHost>, 'groundsOf'>) {
  for (const credentials of candidatesOf(route, body)) {
    // A password that changes between these two steps ends the session at once.
    const { proof, expiresAtMs } = await host.groundsOf(route.listenerName, credentials)
    try {
      const client = await connectTo(route.address, { ...CLIENT, security: { tls: route.tls, login: credentials } })
      client.close()
      const user = 'token' in credentials ? subjectOf(credentials.token, route.subjectClaim) : credentials.username
      return { user, credentials, proof, credentialsExpireAtMs: expiresAtMs }
    } catch (error) {
      if (!(error instanceof LoginError)) throw error
    }
  }
  return null
}

/** Returns the credentials as an Authorization header. */
export function authorizationOf(credentials: Credentials): string {
  if ('token' in credentials) return `Bearer ${credentials.token}`
  return `Basic ${Buffer.from(`${credentials.username}:${credentials.password}`).toString('base64')}`
}

function candidatesOf({ mechanisms, plainUsers }: LoginRoute, body: Body): Credentials[] {
  const token = body.textOrNull('jwt')
  // Each failed attempt is a warning in the audit log, so the likely mechanism comes first. A wrong password tries all,
  // and so tells no names.
  const isPlain = plainUsers.includes(body.textOrNull('user') ?? '')
  const withPassword = isPlain ? (['PLAIN', ...SCRAMS] as const) : ([...SCRAMS, 'PLAIN'] as const)
  const all: Credentials[] =
    token === null
      ? withPassword.map((mechanism) => ({ mechanism, username: body.text('user'), password: body.text('password') }))
      : [{ mechanism: 'OAUTHBEARER', token: token.trim() }]
  if (Buffer.byteLength(JSON.stringify(all[0])) > CREDENTIALS_BYTES_MAX) {
    throw new BadRequest(`the credentials are longer than ${CREDENTIALS_BYTES_MAX} bytes`)
  }
  const offered = all.filter(({ mechanism }) => mechanisms.includes(mechanism))
  if (offered.length === 0) throw new BadRequest(`the listener offers only ${mechanisms.join(', ')}`)
  return offered
}

/** The broker has validated the token, and names its user in the same way. */
function subjectOf(token: string, claim: string): string {
  return String(JSON.parse(Buffer.from(token.split('.')[1]!, 'base64url').toString())[claim]).trim()
}
