// Reads the environment variables of TLS and SASL that the usual rule does not cover, and finds those that have no
// effect.
import { resolve } from 'node:path'
import { decodeText } from '../../lib/utf8-text.ts'
import { factsOf, withoutListener } from '../given.ts'
import { readBytes } from '../settings-file.ts'
import type { Given } from '../values.ts'
import { isSecurityKey } from './definitions.ts'

const SECRETS_DIRECTORY = '/etc/kafka/secrets'
/** In Apache Kafka's and Confluent's images these name a store, or a file with a password. */
const IMAGE_KEYS: ReadonlyMap<string, string> = new Map([
  ['ssl.keystore.filename', 'ssl.keystore.location'],
  ['ssl.keystore.credentials', 'ssl.keystore.password'],
  ['ssl.key.credentials', 'ssl.key.password'],
  ['ssl.truststore.filename', 'ssl.truststore.location'],
  ['ssl.truststore.credentials', 'ssl.truststore.password'],
])
const ABOUT_SECURITY = /_(SSL|TLS|SASL|JAAS|USERS?|PASSWORDS?)(_|$)/
/** Kubernetes sets these for each service, which may be named kafka-tls. */
const SERVICE_LINK = /_(SERVICE_HOST|PORT)(_|$)/
const JAVA_PROPERTY =
  /(?<=-D)(?:(?:javax\.net\.ssl|jdk\.tls|com\.sun\.net\.ssl|com\.sun\.security)\.[\w.]+|java\.security\.properties)/g

/** Returns the setting that a variable with an unknown key stands for, if any. */
export function securitySettingOf({ key: written, text, source }: Given): Given | undefined {
  const key = IMAGE_KEYS.get(written)
  if (key === undefined) {
    const meant = listenerKeyOf(written)
    return meant === undefined ? undefined : { key: meant, text, source }
  }
  if (text.trim() === '') return undefined
  const path = resolve(SECRETS_DIRECTORY, text.trim())
  try {
    const contents = readBytes(path)
    return { key, text: key.endsWith('.location') ? path : decodeText(contents).trim(), source }
  } catch (error) {
    // The message leaves the text out, which may be the password itself.
    const unresolved = `must name a file in ${SECRETS_DIRECTORY}, and that cannot be read: ${(error as Error).message.replaceAll(path, 'the file')}`
    return { key, text: path, source, unresolved }
  }
}

/** SASL_SSL and SCRAM-SHA-512 are often written with single underscores, which have become dots. */
function listenerKeyOf(written: string): string | undefined {
  const [, rest = ''] = /^listener\.name\.(.+)$/.exec(written) ?? []
  const parts = rest.replace(/scram[._]sha[._]/, 'scram-sha-').split('.')
  return parts
    .map((_, i) => `listener.name.${parts.slice(0, i).join('_')}.${parts.slice(i).join('.')}`)
    .find((key) => isSecurityKey(withoutListener(key)) && factsOf(key) !== undefined)
}

/** An empty security setting means what it does in a file. If it has no meaning there, it gets a warning. */
export function countsWhenEmpty({ key, source }: Given, warnings: string[]): boolean {
  const plainKey = withoutListener(key)
  if (!isSecurityKey(plainKey)) return false
  const facts = factsOf(key)!
  // With a listener's prefix it overrides the setting of all listeners.
  if (!facts.default) return key !== plainKey
  if (plainKey === 'ssl.endpoint.identification.algorithm') return true
  warnings.push(`${source} is empty, so it counts as not set`)
  return false
}

export function isAboutSecurity(variable: string): boolean {
  return ABOUT_SECURITY.test(variable) && !SERVICE_LINK.test(variable)
}

export function javaTlsWarnings(javaOptions: string): string[] {
  return Array.from(
    javaOptions.matchAll(JAVA_PROPERTY),
    ([name]) => `-D${name} (KAFKA_OPTS) is for Java, and has no effect: use the ssl.* settings`,
  )
}
