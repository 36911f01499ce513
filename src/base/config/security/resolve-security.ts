// Resolves a node's security: each listener, its own connections to other nodes, the authorizer and the HTTP port.
import type { Listener } from '../listeners.ts'
import type { Report } from '../report.ts'
import type { ResolvedValues } from '../resolve.ts'
import { requireKnownClasses } from './classes.ts'
import { judgeHttp, judgeListeners, judgeRegistry } from './exposure.ts'
import { isMechanism, resolveLogin, resolveSasl, serverSections, unknownMechanism } from './resolve-sasl.ts'
import { resolveClientTls, resolvePrincipalRules, resolveServerTls } from './resolve-tls.ts'
import type { Scope } from './scope.ts'
import type {
  AuthorizerSettings,
  ConnectionSecurity,
  ListenerSecurity,
  LoginSettings,
  SecuritySettings,
} from './security-settings.ts'

const PLAINTEXT: ConnectionSecurity = { tls: null, login: null }

/** These are read as `settings['…']`, wherever a node has TLS, SASL or an authorizer. */
const NODE_KEYS = [
  'ssl.allow.dn.changes',
  'ssl.allow.san.changes',
  'delegation.token.secret.key',
  'delegation.token.expiry.time.ms',
  'delegation.token.max.lifetime.ms',
  'delegation.token.expiry.check.interval.ms',
] as const

export function resolveSecurity(values: ResolvedValues, scope: Scope, report: Report): SecuritySettings {
  const controllerNames = values['controller.listener.names']
  const listeners = Object.fromEntries(values.listeners.map((each) => [each.name, resolveListener(each, scope)]))
  const authorizer = resolveAuthorizer(scope)
  const isSecured = authorizer !== null || values.listeners.some(({ protocol }) => protocol !== 'PLAINTEXT')
  if (isSecured) {
    for (const { name } of values.listeners) requireKnownClasses(scope.ofListener(name), 'principal.builder.class')
    requireKnownClasses(scope, 'client.quota.callback.class')
    for (const key of NODE_KEYS) scope.get(key)
  }
  const opened = values.listeners
    .filter(({ name }) => values.cluster !== null || !controllerNames.includes(name))
    .map((listener) => ({ ...listener, ...listeners[listener.name]! }))
  const toBroker = values['process.roles'].includes('broker') ? values['inter.broker.listener.name'] : undefined
  const hasHttps =
    values['millrace.http.ssl'] &&
    (values['millrace.http.listener'] ?? values['millrace.schema.registry.listener']) !== null
  const hasPublicMetrics = judgeHttp(values, isSecured, report)
  judgeRegistry(
    values,
    opened.filter(({ name }) => !controllerNames.includes(name)),
    report,
  )
  return {
    isSecured,
    listeners,
    toBrokers: resolveConnection(values, toBroker, 'sasl.mechanism.inter.broker.protocol', listeners, scope),
    toControllers: resolveConnection(
      values,
      controllerNames[0],
      'sasl.mechanism.controller.protocol',
      listeners,
      scope,
    ),
    authorizer,
    openListeners: judgeListeners(values, opened, authorizer, report),
    hasPublicMetrics,
    http: hasHttps ? resolveServerTls(scope.ofListener('http'), 'millrace.http.ssl=true', 'none') : null,
  }
}

function resolveListener({ name, protocol }: Listener, node: Scope): ListenerSecurity {
  const scope = node.ofListener(name)
  if (protocol !== 'PLAINTEXT') scope.requireLowerCasePrefix()
  const sasl = protocol.startsWith('SASL') ? resolveSasl(scope, name) : null
  if (!protocol.endsWith('SSL')) return { tls: null, sasl }
  // Beside SASL, Kafka asks for certificates only by the listener's own setting, and takes the principal from the
  // login.
  const clientAuth = (sasl === null ? scope : scope.innermost()).get('ssl.client.auth')
  // The console and the schema registry connect to the listener with its own settings.
  const checksHostName = scope.get('ssl.endpoint.identification.algorithm') !== ''
  const tls = { ...resolveServerTls(scope, `listener ${name}`, clientAuth), checksHostName }
  return {
    tls: sasl === null && clientAuth !== 'none' ? { ...tls, principalRules: resolvePrincipalRules(scope) } : tls,
    sasl,
  }
}

type MechanismKey = 'sasl.mechanism.inter.broker.protocol' | 'sasl.mechanism.controller.protocol'

/** A node connects to a listener of other nodes with its own settings of that listener. */
function resolveConnection(
  values: ResolvedValues,
  name: string | undefined,
  mechanismKey: MechanismKey,
  listeners: SecuritySettings['listeners'],
  node: Scope,
): ConnectionSecurity {
  if (name === undefined) return PLAINTEXT
  const protocol = values['listener.security.protocol.map'][name] ?? 'PLAINTEXT'
  const scope = node.ofListener(name)
  // A single node connects to no other, so it may lack a login.
  const loginScope = values.cluster === null ? scope.tentative() : scope
  return {
    tls: protocol.endsWith('SSL') ? resolveClientTls(scope) : null,
    login: protocol.startsWith('SASL') ? resolveNodeLogin(loginScope, name, mechanismKey, listeners[name]) : null,
  }
}

function resolveNodeLogin(
  scope: Scope,
  name: string,
  key: MechanismKey,
  own: ListenerSecurity | undefined,
): LoginSettings | null {
  const mechanism = scope.get(key)
  if (!isMechanism(mechanism)) {
    scope.problem(key, unknownMechanism(mechanism))
    return null
  }
  if (own?.sasl?.mechanisms.every((enabled) => enabled.name !== mechanism)) {
    scope.problem(
      key,
      `is not in sasl.enabled.mechanisms of listener ${name}, so the nodes could not log in to each other`,
    )
  }
  return resolveLogin(scope.ofMechanism(mechanism), mechanism, serverSections(name), `this node's login on ${name}`)
}

function resolveAuthorizer(scope: Scope): AuthorizerSettings | null {
  if (scope.get('authorizer.class.name') === '') return null
  requireKnownClasses(scope, 'authorizer.class.name')
  const superUsers = scope
    .get('super.users')
    .split(';')
    .map((user) => user.trim())
    .filter((user) => user !== '')
  if (superUsers.some((user) => !user.includes(':') || /,\s*User:/.test(user))) {
    scope.problem(
      'super.users',
      'is not a list of principals with semicolons between them, such as User:admin;User:node',
    )
  }
  return { superUsers, allowsIfNoAcl: scope.get('allow.everyone.if.no.acl.found') }
}
