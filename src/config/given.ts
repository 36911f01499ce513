// Holds a setting as it was written, and quotes it for messages.
//
// Pure.
import { DEFINITIONS } from './definitions.ts'
import { KAFKA_KEYS } from './kafka-keys.ts'
import { KnownNames } from './names.ts'
import type { KeyFacts } from './values.ts'

export interface Given {
  readonly key: string
  readonly text: string
  /** `file:line`, `-o`, or the name of an environment variable. */
  readonly source: string
}

export const KNOWN_NAMES = new KnownNames([...DEFINITIONS.keys(), ...Object.keys(KAFKA_KEYS)])

/** A message shows at most this many characters of a key or a value. */
const SHOWN_MAX = 200

/** Quotes a setting on one line, and hides secrets. */
export function quote({ key, text, source }: Given): string {
  const type = factsOf(key)?.type
  const isSecret = type === undefined ? /password|secret|credential|token|jaas/i.test(key) : type === 'PASSWORD'
  return `${onOneLine(key)}=${isSecret ? '(hidden)' : onOneLine(text)} (${source})`
}

function onOneLine(text: string): string {
  const shown = text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text
  return shown.replace(/\p{Cc}/gu, (control) => JSON.stringify(control).slice(1, -1))
}

/** Kafka lets some settings be given for one listener: `listener.name.<name>.<key>`. Returns the key. */
export function withoutListener(key: string): string {
  return key.replace(/^listener\.name\.[^.]+\.(?:(?:plain|gssapi|oauthbearer|scram-sha-\d+)\.)?/, '')
}

export function factsOf(key: string): KeyFacts | undefined {
  const plainKey = withoutListener(key)
  return (
    DEFINITIONS.get(key) ??
    (Object.hasOwn(KAFKA_KEYS, plainKey) ? KAFKA_KEYS[plainKey as keyof typeof KAFKA_KEYS] : undefined)
  )
}
