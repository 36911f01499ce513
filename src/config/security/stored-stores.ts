// Applies the settings of stores that AlterConfigs has put into the metadata. They count for one broker, and with a listener's prefix.
//
// Pure. Their values are taken as they are: no variable in them is resolved.
import { isAbsolute } from 'node:path'
import { listenerPrefix } from './scope.ts'
import type { StoreSettings, TlsSettings } from './security-settings.ts'

const STORE_SETTING =
  /^listener\.name\.([^.A-Z]+)\.ssl\.(?:key\.password|keystore\.(?:location|password|type|key|certificate\.chain)|truststore\.(?:location|password|type|certificates))$/

/** Returns the listener, in lower case, if the key is one of its stores that may change while the node runs. */
export function listenerOfStoreSetting(key: string): string | null {
  return STORE_SETTING.exec(key)?.[1] ?? null
}

/** Throws an error in words. */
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
