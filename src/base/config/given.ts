// Quotes a setting for messages, and finds the facts of its key.
//
// Pure.
import { DEFINITIONS } from './definitions.ts'
import { CONFIG_FEATURES } from './features.ts'
import { KAFKA_KEYS } from './kafka-keys.ts'
import { KnownNames } from './names.ts'
import type { Given, KeyFacts } from './values.ts'

export const KNOWN_NAMES = new KnownNames([...DEFINITIONS.keys(), ...Object.keys(KAFKA_KEYS)])

/** A message shows at most this many characters of a key or a value. */
const SHOWN_MAX = 200

// If a line of JAAS or PEM text lacks its backslash, the next line becomes a setting with an unknown key.
const SECRET_KEY = /password|passphrase|secret|credential|token|jaas|[._-]key$|^user_|^ssl\.key\.pem|^-----/i
const SECRET_OPTION = /password|secret|user_/i
const PEM_LINE = /^(?=.*[a-z])(?=.*[A-Z])[A-Za-z0-9+/]{20,}$/

/** Quotes a setting on one line, and hides secrets. */
export function quote({ key, text, written = text, source }: Given): string {
  const type = factsOf(key)?.type
  if (type === undefined && PEM_LINE.test(key)) return `a line of base64 (${source})`
  const isSecret = type === undefined ? SECRET_KEY.test(key) || SECRET_OPTION.test(written) : type === 'PASSWORD'
  return `${onOneLine(key)}=${isSecret ? '(hidden)' : onOneLine(withoutUrlPassword(written))} (${source})`
}

export function withoutUrlPassword(text: string): string {
  return text.replace(/:\/\/[^/@\s]*@/g, '://(hidden)@')
}

function onOneLine(text: string): string {
  const shown = text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text
  return shown.replace(/\p{Cc}/gu, (control) => JSON.stringify(control).slice(1, -1))
}

/** Kafka lets some settings be given for one listener: `listener.name.<name>.<key>`. Returns the key. */
export function withoutListener(key: string): string {
  return key.replace(/^listener\.name\.[^.]+\.(?:(?:plain|gssapi|oauthbearer|scram-sha-\d+)\.)?/, '')
}

/** The parameters of a config provider may be its credentials. */
export const PROVIDER_SETTING = /^config\.providers\.[^.]+\.(class|param\..+)$/

export function isSecretOfFeature(key: string): boolean {
  return CONFIG_FEATURES.some(({ secretKeys }) => secretKeys?.test(key))
}

export function factsOf(key: string): KeyFacts | undefined {
  if (isSecretOfFeature(key)) return { type: 'PASSWORD', default: null }
  if (PROVIDER_SETTING.test(key)) return { type: key.endsWith('.class') ? 'CLASS' : 'PASSWORD', default: null }
  const plainKey = withoutListener(key)
  return (
    DEFINITIONS.get(key) ??
    (Object.hasOwn(KAFKA_KEYS, plainKey) ? KAFKA_KEYS[plainKey as keyof typeof KAFKA_KEYS] : undefined)
  )
}
