// Resolves the `ssl.*` settings of a listener or a client. No store is read here: see src/base/tls.
import { resolve } from 'node:path'
import { requireKnownClasses } from './classes.ts'
import { parsePrincipalRules } from './principal-rules.ts'
import type { Scope } from './scope.ts'
import type { StoreSettings, TlsSettings } from './security-settings.ts'

const PROTOCOLS = ['TLSv1.2', 'TLSv1.3'] as const
const STORE_TYPES = /^(PEM|PKCS12|JKS|)$/i

export function resolveClientTls(scope: Scope): TlsSettings {
  const algorithm = scope.get('ssl.endpoint.identification.algorithm')
  if (!/^(https|)$/i.test(algorithm))
    scope.problem('ssl.endpoint.identification.algorithm', 'is neither https nor empty')
  return { ...resolveCommon(scope), truststore: resolveTruststore(scope), checksHostName: algorithm !== '' }
}

/** `subject` is what needs the settings, for messages. */
export function resolveServerTls(scope: Scope, subject: string, clientAuth: TlsSettings['clientAuth']): TlsSettings {
  const common = resolveCommon(scope)
  if (common.keystore === null) {
    scope.problems.add(
      `${subject} needs a certificate: set ssl.keystore.location or ${scope.prefixes[0]}ssl.keystore.location`,
    )
  }
  if (clientAuth === 'none') return common
  const truststore = resolveTruststore(scope)
  if (truststore === null) {
    scope.problem(
      'ssl.client.auth',
      `needs ssl.truststore.location for ${subject}: it says whose certificates are accepted`,
    )
  }
  return { ...common, truststore, clientAuth }
}

export function resolvePrincipalRules(scope: Scope): string {
  const rules = scope.get('ssl.principal.mapping.rules')
  try {
    parsePrincipalRules(rules)
  } catch (error) {
    scope.problem('ssl.principal.mapping.rules', (error as Error).message)
  }
  return rules
}

function resolveCommon(scope: Scope): TlsSettings {
  requireKnownClasses(scope, 'ssl.engine.factory.class')
  const enabled = scope.get('ssl.enabled.protocols')
  const protocols = PROTOCOLS.filter((protocol) => enabled.length === 0 || enabled.includes(protocol))
  if (protocols.length === 0) scope.problem('ssl.enabled.protocols', `has neither ${PROTOCOLS.join(' nor ')}`)
  return {
    keystore: resolveKeystore(scope),
    truststore: null,
    clientAuth: 'none',
    protocols,
    cipherSuites: scope.get('ssl.cipher.suites'),
    checksHostName: true,
    principalRules: 'DEFAULT',
  }
}

function resolveKeystore(scope: Scope): StoreSettings | null {
  const store = resolveStore(scope, 'ssl.keystore', ['ssl.keystore.key', 'ssl.keystore.certificate.chain'])
  return store && { ...store, keyPassword: scope.get('ssl.key.password') }
}

function resolveTruststore(scope: Scope): StoreSettings | null {
  return resolveStore(scope, 'ssl.truststore', ['ssl.truststore.certificates'])
}

type PemKey = 'ssl.keystore.key' | 'ssl.keystore.certificate.chain' | 'ssl.truststore.certificates'

/** If there are both a file and PEM text, the one with the listener's prefix counts. */
function resolveStore(
  scope: Scope,
  store: 'ssl.keystore' | 'ssl.truststore',
  pemKeys: readonly PemKey[],
): StoreSettings | null {
  const locationKey = `${store}.location` as const
  const location = scope.get(locationKey)
  const pemKey = pemKeys.find((key) => scope.get(key) !== null)
  if (location === null && pemKey === undefined) return null
  if (!STORE_TYPES.test(scope.get(`${store}.type`))) scope.problem(`${store}.type`, 'is none of PEM, PKCS12, JKS')
  const hasBoth = location !== null && pemKey !== undefined
  if (hasBoth && scope.rankOf(pemKey) === scope.rankOf(locationKey)) {
    scope.problem(locationKey, `must not be set beside ${scope.nameOf(pemKey)}`)
  }
  const key =
    pemKey === undefined || (hasBoth && scope.rankOf(locationKey) < scope.rankOf(pemKey)) ? locationKey : pemKey
  const name = scope.nameOf(key)
  return {
    setting: name.slice(0, name.length - key.length) + store,
    location: key === locationKey ? resolve(location!) : null,
    pem: key === locationKey ? null : pemKeys.map((each) => scope.get(each) ?? '').join('\n'),
    password: scope.get(`${store}.password`),
    keyPassword: null,
  }
}
