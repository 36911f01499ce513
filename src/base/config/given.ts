// Quotes a setting for messages, and finds the facts of its key.
//
// Pure.
import { DEFINITIONS } from './definitions.ts'
import { CONFIG_FEATURES } from './features.ts'
import { KAFKA_KEYS } from './kafka-keys.ts'
import { KnownNames } from './names.ts'
import type { Given, KeyFacts } from './values.ts'

export const KNOWN_NAMES = new KnownNames([...DEFINITIONS.keys(), ...Object.keys(KAFKA_KEYS)])

/** Kafka 4 does not have this setting, by which the brokers of a ZooKeeper cluster find each other. */
export const ZOOKEEPER = 'zookeeper.connect'

/** A message shows at most this many characters of a key or a value. */
const SHOWN_MAX = 200

const HIDDEN = '(hidden)'
/** No broker has these settings, which are in the files of clients. */
const CLIENT_KEYS = ['bootstrap.servers', 'security.protocol', 'sasl.mechanism']
// If a line of JAAS or PEM text lacks its backslash, the next line becomes a setting with an unknown key.
const PEM_LINE = /^(?=.*[a-z])(?=.*[A-Z])[A-Za-z0-9+/]{20,}$/
// If a line has a backslash too many, the next one becomes the end of its value.
const SWALLOWED_SECRET = /((?:password|secret|jaas)[\w.-]*\s*=).*/is

/**
 * Quotes a setting on one line, and hides secrets. The value of an unknown setting is one, because it may be that of a
 * plugin, or of a password whose name has a typo.
 */
export function quote({ key, text, written = text, source }: Given): string {
  const type = CLIENT_KEYS.includes(key) ? 'STRING' : factsOf(key)?.type
  if (type === undefined) return `${quoteUnknown(key, written)} (${source})`
  return `${onOneLine(key)}=${type === 'PASSWORD' ? HIDDEN : onOneLine(withoutCredentials(written))} (${source})`
}

function quoteUnknown(key: string, text: string): string {
  if (PEM_LINE.test(key)) return 'a line of base64'
  // A password that an editor has wrapped is a line of its own.
  if (text.trim() === '' && !key.includes('.')) return 'a line without a value'
  return `${onOneLine(withoutValue(key))}=${HIDDEN}`
}

/** In `-o`, a blank or a colon in place of the equals sign makes the start of the value a part of the key. */
export function withoutValue(key: string): string {
  return key.replace(/[ \t:].*/s, '…')
}

/**
 * Hides the credentials that the value of a known setting may have. Those in a URL end at its last `@`, because a
 * secret may have any character. A path has none.
 */
export function withoutCredentials(text: string): string {
  return text
    .replace(/:\/\/(?!\/)(?:(?!:\/\/).)*@/gs, `://${HIDDEN}@`)
    .replace(/(:\/\/[^?]*\?).+/s, `$1${HIDDEN}`)
    .replace(SWALLOWED_SECRET, `$1${HIDDEN}`)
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
