// Applies the settings of stores that AlterConfigs has put into the metadata. They count for one broker, and with a
// listener's prefix.
//
// Pure. Their values are taken as they are: no variable in them is resolved.
import { isAbsolute } from 'node:path'
import { factsOf, withoutListener } from '../given.ts'
import { canonicalText } from '../values.ts'
import { isSecurityKey } from './definitions.ts'
import { listenerPrefix } from './scope.ts'
import type { SecuritySettings, StoreSettings, TlsSettings } from './security-settings.ts'

const STORE_SETTING =
  /^listener\.name\.([^.A-Z]+)\.ssl\.(?:key\.password|keystore\.(?:location|password|type|key|certificate\.chain)|truststore\.(?:location|password|type|certificates))$/

export const FIXED_SECURITY =
  "secures a listener, and millrace reads it only from a node's file: at run time only the stores of one listener can change"

/** Returns the listener, in lower case, if the key is one of its stores that may change while the node runs. */
export function listenerOfStoreSetting(key: string): string | null {
  return STORE_SETTING.exec(key)?.[1] ?? null
}

/** Says whether Kafka lets the key change a listener's TLS or SASL at run time, and millrace does not. */
export function isFixedSecuritySetting(key: string): boolean {
  return (
    isSecurityKey(withoutListener(key)) && factsOf(key)?.update !== undefined && listenerOfStoreSetting(key) === null
  )
}

/**
 * Validates a setting that is stored in the metadata. Returns the text that follows "key=value", or null if it has an
 * effect, needs none, or is the same as `inFile`.
 */
export function validateStoredSecurity(
  key: string,
  text: string,
  inFile: string | undefined,
  { listeners }: SecuritySettings,
): string | null {
  if (!isFixedSecuritySetting(key) || canonicalText(text, factsOf(key)!.type) === inFile) return null
  const plainKey = withoutListener(key)
  const isAffected = Object.entries(listeners).some(([name, { tls, sasl }]) => {
    const isUsed = plainKey.startsWith('ssl.')
      ? tls !== null
      : plainKey.startsWith('sasl.')
        ? sasl !== null
        : (tls ?? sasl) !== null
    return isUsed && (key === plainKey || key.startsWith(listenerPrefix(name)))
  })
  return isAffected ? FIXED_SECURITY : null
}

/** Throws an error that says what is wrong with the stored settings. */
export function withStoredStores(
  settings: TlsSettings,
  listener: string,
  stored: ReadonlyMap<string, string>,
): TlsSettings {
  const prefix = listenerPrefix(listener)
  const get = (key: string) => stored.get(prefix + key)?.trim() || null
  const override = (
    own: StoreSettings | null,
    name: string,
    pemKeys: string[],
    keyPassword: string | null,
  ): StoreSettings | null => {
    const location = get(`${name}.location`)
    const pem = pemKeys.flatMap((key) => get(`${name}.${key}`) ?? []).join('\n') || null
    if (location !== null && pem !== null) throw new Error(`${prefix}${name}.location must not be set beside PEM text`)
    if (location !== null && !isAbsolute(location)) throw new Error(`${prefix}${name}.location is not an absolute path`)
    const source = location === null && pem === null ? own : { setting: prefix + name, location, pem }
    const password = get(`${name}.password`) ?? own?.password ?? null
    return source && { ...source, password, keyPassword: keyPassword ?? own?.keyPassword ?? null }
  }
  return {
    ...settings,
    keystore: override(settings.keystore, 'ssl.keystore', ['key', 'certificate.chain'], get('ssl.key.password')),
    truststore: override(settings.truststore, 'ssl.truststore', ['certificates'], null),
  }
}
