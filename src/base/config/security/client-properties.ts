// Resolves the security settings of a client.properties, as Kafka's tools read it, or of kcat's config file.
import type { Environment } from '../environment.ts'
import { quote } from '../given.ts'
import { isSecurityProtocol, SECURITY_PROTOCOLS } from '../listeners.ts'
import type { Given } from '../values.ts'
import { resolveVariables } from './config-providers.ts'
import { renameFromLibrdkafka } from './librdkafka-names.ts'
import { isMechanism, resolveLogin, unknownMechanism } from './resolve-sasl.ts'
import { resolveClientTls } from './resolve-tls.ts'
import { Scope } from './scope.ts'
import type { ConnectionSecurity, LoginSettings } from './security-settings.ts'

/** A later entry overrides an earlier one. Throws an error with one line for each problem. */
export function connectionSecurityOf(
  entries: readonly Given[],
  environment: Environment = process.env,
  warn: (line: string) => void = () => undefined,
): ConnectionSecurity {
  const given = new Map(entries.map((entry) => [entry.key, entry]))
  resolveVariables(given, environment)
  renameFromLibrdkafka(given)
  const entry = given.get('security.protocol')
  if (entry === undefined) return { tls: null, login: null }
  const protocol = entry.text.trim().toUpperCase()
  if (!isSecurityProtocol(protocol)) {
    throw new Error(`${quote(entry)} ${entry.unresolved ?? `is none of ${SECURITY_PROTOCOLS.join(', ')}`}`)
  }
  const scope = Scope.of(given, environment)
  const tls = protocol.endsWith('SSL') ? resolveClientTls(scope) : null
  const login = protocol.startsWith('SASL') ? loginOf(entry, given.get('sasl.mechanism'), scope) : null
  const revoked = tls === null ? undefined : given.get('ssl.crl.location')
  if (revoked?.text.trim())
    scope.problems.add(`${quote(revoked)} asks for a check of revocations, which millrace lacks`)
  if (scope.problems.size > 0) throw new Error([...scope.problems].join('\n'))
  for (const line of scope.warnings) warn(line)
  const unused = [...given.keys()].filter((key) => /^(enable\.)?(ssl|sasl)\.[\w.]+$/.test(key) && !scope.used.has(key))
  if (unused.length > 0) warn(`these settings have no effect with ${quote(entry)}: ${unused.join(', ')}`)
  return { tls, login }
}

function loginOf(protocol: Given, entry: Given | undefined, scope: Scope): LoginSettings | null {
  if (entry === undefined)
    throw new Error(`${quote(protocol)} needs sasl.mechanism: its default ${unknownMechanism('GSSAPI')}`)
  scope.used.add(entry.key)
  const mechanism = entry.text.trim()
  if (!isMechanism(mechanism)) throw new Error(`${quote(entry)} ${entry.unresolved ?? unknownMechanism(mechanism)}`)
  return resolveLogin(scope, mechanism, ['KafkaClient'], 'the login')
}
