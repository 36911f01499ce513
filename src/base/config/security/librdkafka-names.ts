// Gives the security settings of librdkafka, which kcat's config files have, the names of Kafka's own clients.
import { decodeText } from '../../lib/utf8-text.ts'
import { readBytes } from '../settings-file.ts'
import type { Given } from '../values.ts'
import { LOGIN_MODULES } from './classes.ts'

const JAVA_NAMES: ReadonlyMap<string, string> = new Map([
  ['sasl.mechanisms', 'sasl.mechanism'],
  ['sasl.oauthbearer.client.id', 'sasl.oauthbearer.client.credentials.client.id'],
  ['sasl.oauthbearer.client.secret', 'sasl.oauthbearer.client.credentials.client.secret'],
  ['ssl.ca.location', 'ssl.truststore.location'],
  ['ssl.ca.pem', 'ssl.truststore.certificates'],
  ['ssl.certificate.pem', 'ssl.keystore.certificate.chain'],
  ['ssl.key.pem', 'ssl.keystore.key'],
])

/** Java has no settings for a key and a certificate in two files, but it takes their texts. */
const JAVA_NAMES_OF_CONTENTS: ReadonlyMap<string, string> = new Map([
  ['ssl.certificate.location', 'ssl.keystore.certificate.chain'],
  ['ssl.key.location', 'ssl.keystore.key'],
])

/** A setting that is also there under Java's name stays as it is, and so has no effect. */
export function renameFromLibrdkafka(given: Map<string, Given>): void {
  const textOf = (key: string) => given.get(key)?.text.trim()
  const rename = (from: string, to: string, convert = (entry: Given) => entry) => {
    const entry = given.get(from)
    if (entry === undefined || given.has(to)) return
    given.delete(from)
    given.set(to, { ...convert(entry), key: to })
  }
  // Each of these two values asks for what is the default here.
  if (textOf('ssl.ca.location') === 'probe') given.delete('ssl.ca.location')
  if (textOf('sasl.oauthbearer.method') === 'oidc') given.delete('sasl.oauthbearer.method')
  const algorithm = given.get('ssl.endpoint.identification.algorithm')
  if (algorithm?.text.trim() === 'none') given.set(algorithm.key, { ...algorithm, text: '' })

  for (const [from, to] of JAVA_NAMES) rename(from, to)
  for (const [from, to] of JAVA_NAMES_OF_CONTENTS) rename(from, to, withContents)
  rename('sasl.username', 'sasl.jaas.config', (username) => {
    const password = given.get('sasl.password')
    given.delete('sasl.password')
    const options = `username=${quoted(username.text)} password=${quoted(password?.text ?? '')}`
    const unresolved =
      username.unresolved ?? (password ? password.unresolved : 'needs sasl.password beside sasl.username')
    return { ...username, text: `${LOGIN_MODULES.PLAIN} required ${options};`, ...(unresolved && { unresolved }) }
  })
}

function withContents(entry: Given): Given {
  if (entry.unresolved !== undefined) return entry
  try {
    return { ...entry, text: decodeText(readBytes(entry.text.trim())) }
  } catch (error) {
    return { ...entry, unresolved: `comes from ${entry.key}, which cannot be read: ${(error as Error).message}` }
  }
}

function quoted(text: string): string {
  return `"${text.trim().replace(/["\\]/g, '\\$&')}"`
}
