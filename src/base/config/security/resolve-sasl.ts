// Resolves the `sasl.*` settings: the mechanisms of a listener, and the login of a client or a node.
import { LOGIN_MODULES, requireKnownClasses } from './classes.ts'
import { issuerTlsOf, loginOptionsOf } from './login-options.ts'
import type { Scope } from './scope.ts'
import type { JwtSettings, LoginSettings, MechanismSettings, SaslMechanism, SaslSettings } from './security-settings.ts'

const USER_PREFIX = 'user_'

export function isMechanism(name: string): name is SaslMechanism {
  return Object.hasOwn(LOGIN_MODULES, name)
}

/** Returns the text that follows "key=value" for a mechanism that millrace lacks. */
export function unknownMechanism(name: string): string {
  const known = Object.keys(LOGIN_MODULES).join(', ')
  return `asks for ${name === 'GSSAPI' ? 'GSSAPI (Kerberos)' : 'a mechanism'}, which millrace does not have: choose among ${known}`
}

/** Returns the sections of a JAAS file that apply to a listener, best first. */
export function serverSections(listener: string): string[] {
  return [`${listener.toLowerCase()}.KafkaServer`, 'KafkaServer']
}

export function resolveSasl(scope: Scope, listener: string): SaslSettings {
  const names = [...new Set(scope.get('sasl.enabled.mechanisms'))]
  if (names.length === 0) scope.problem('sasl.enabled.mechanisms', `names no mechanism for listener ${listener}`)
  for (const name of names) if (!isMechanism(name)) scope.problem('sasl.enabled.mechanisms', unknownMechanism(name))
  const frameBytesMax = scope.get('sasl.server.max.receive.size')
  if (frameBytesMax < 1) scope.problem('sasl.server.max.receive.size', 'is below 1, the least it may be')
  return {
    mechanisms: names.filter(isMechanism).map((name) => resolveMechanism(scope.ofMechanism(name), name, listener)),
    frameBytesMax,
    failureDelayMs: scope.get('connection.failed.authentication.delay.ms'),
  }
}

function resolveMechanism(scope: Scope, name: SaslMechanism, listener: string): MechanismSettings {
  requireKnownClasses(scope, 'sasl.server.callback.handler.class')
  const options = loginOptionsOf(scope, name, serverSections(listener))
  const reauthMs = scope.get('connections.max.reauth.ms')
  if (reauthMs < 0) scope.problem('connections.max.reauth.ms', 'is below 0, the least it may be')
  const users = [...(name === 'PLAIN' ? (options ?? []) : [])]
    .filter(([key]) => key.startsWith(USER_PREFIX))
    .map(([key, password]) => [key.slice(USER_PREFIX.length), password] as const)
  if (name === 'PLAIN' && options !== null && users.length === 0) {
    scope.problems.add(
      `PLAIN has no users on listener ${listener}: add user_<name>="<password>" to ${scope.prefixes[0]}sasl.jaas.config`,
    )
  }
  const jwt = name === 'OAUTHBEARER' ? { ...resolveJwt(scope, listener), ...issuerTlsOf(scope, options) } : null
  return { name, reauthMs, users, jwt }
}

function resolveJwt(scope: Scope, listener: string): JwtSettings {
  requireKnownClasses(scope, 'sasl.oauthbearer.jwt.validator.class')
  const jwksUrl = resolveUrl(scope, 'sasl.oauthbearer.jwks.endpoint.url')
  const issuer = scope.get('sasl.oauthbearer.expected.issuer') ?? ''
  const audiences = scope.get('sasl.oauthbearer.expected.audience').filter((audience) => audience !== '')
  const missing = [
    ...(jwksUrl === '' ? ['sasl.oauthbearer.jwks.endpoint.url'] : []),
    ...(issuer === '' ? ['sasl.oauthbearer.expected.issuer'] : []),
    ...(audiences.length === 0 ? ['sasl.oauthbearer.expected.audience'] : []),
  ]
  if (missing.length > 0) {
    scope.problems.add(
      `OAUTHBEARER on listener ${listener} needs ${missing.join(', ')}: millrace accepts only signed tokens of one issuer that are meant for it`,
    )
  }
  const refreshMs = scope.get('sasl.oauthbearer.jwks.endpoint.refresh.ms')
  if (refreshMs < 1) scope.problem('sasl.oauthbearer.jwks.endpoint.refresh.ms', 'is below 1, the least it may be')
  return {
    jwksUrl,
    refreshMs,
    issuer,
    audiences,
    subjectClaim: scope.get('sasl.oauthbearer.sub.claim.name'),
    clockSkewSeconds: scope.get('sasl.oauthbearer.clock.skew.seconds'),
  }
}

/** `subject` says whose login it is, for messages. Returns null after a problem. */
export function resolveLogin(
  scope: Scope,
  mechanism: SaslMechanism,
  sections: readonly string[],
  subject: string,
): LoginSettings | null {
  requireKnownClasses(
    scope,
    'sasl.login.class',
    'sasl.login.callback.handler.class',
    'sasl.client.callback.handler.class',
  )
  const options = loginOptionsOf(scope, mechanism, sections)
  if (options === null) return null
  if (mechanism === 'OAUTHBEARER') return resolveTokenLogin(scope, options, subject)
  const username = options.get('username')
  const password = options.get('password')
  if (username && password) {
    const isDelegationToken = options.get('tokenauth')?.toLowerCase() === 'true'
    return { mechanism, username, password, ...(isDelegationToken && { isDelegationToken }) }
  }
  const needed = `username="…" and password="…" for ${subject} by ${mechanism}`
  if (scope.rankOf('sasl.jaas.config') === 0) scope.problem('sasl.jaas.config', `needs ${needed}`)
  else scope.problems.add(`${scope.prefixes[0]}sasl.jaas.config is not set, and must have ${needed}`)
  return null
}

function resolveTokenLogin(scope: Scope, options: ReadonlyMap<string, string>, subject: string): LoginSettings | null {
  requireKnownClasses(scope, 'sasl.oauthbearer.jwt.retriever.class')
  const key = 'sasl.oauthbearer.token.endpoint.url'
  const tokenUrl = resolveUrl(scope, key)
  const clientId = scope.get('sasl.oauthbearer.client.credentials.client.id') ?? options.get('clientId') ?? null
  const clientSecret =
    scope.get('sasl.oauthbearer.client.credentials.client.secret') ?? options.get('clientSecret') ?? null
  if (tokenUrl === '') {
    scope.problem(key, `must be set for ${subject} by OAUTHBEARER: millrace makes no unsigned tokens`)
    return null
  }
  if (!/^file:/i.test(tokenUrl) && (clientId === null || clientSecret === null)) {
    scope.problem(
      key,
      'needs sasl.oauthbearer.client.credentials.client.id and .secret, or clientId and clientSecret in JAAS',
    )
    return null
  }
  const tokenScope = scope.get('sasl.oauthbearer.scope') ?? options.get('scope') ?? null
  return {
    mechanism: 'OAUTHBEARER',
    tokenUrl,
    clientId,
    clientSecret,
    scope: tokenScope,
    ...issuerTlsOf(scope, options),
  }
}

/** Returns an empty text if it is not set. */
function resolveUrl(
  scope: Scope,
  key: 'sasl.oauthbearer.jwks.endpoint.url' | 'sasl.oauthbearer.token.endpoint.url',
): string {
  const text = scope.get(key)
  if (text === null) return ''
  const url = URL.canParse(text) ? new URL(text) : null
  if (url === null || !/^(https?|file):$/.test(url.protocol)) scope.problem(key, 'is no https, http or file URL')
  else if (url.username !== '' || url.password !== '') scope.problem(key, 'must not have a user or a password')
  return text
}
