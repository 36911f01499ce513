// A client.properties as Kafka's tools or kcat take it: the profile, or the file of --command-config. The commands use
// its brokers, its security and its schema registry, and no other setting.
//
// A typo in it must not silently send a command to the default broker, which may belong to another cluster, or send it
// unencrypted.
import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { quote } from '../../../base/config/given.ts'
import { KnownNames } from '../../../base/config/names.ts'
import { connectionSecurityOf } from '../../../base/config/security/client-properties.ts'
import { readSettingsFile } from '../../../base/config/settings-file.ts'
import type { Given } from '../../../base/config/values.ts'
import { type ClientSecurity, clientSecurityOf, PLAINTEXT } from '../../../client/security.ts'

const BROKERS = 'bootstrap.servers'
const BROKERS_IN_KCAT = 'metadata.broker.list'
const PROTOCOL = 'security.protocol'
const REGISTRY = 'schema.registry.url'
const KNOWN_NAMES = new KnownNames([BROKERS, PROTOCOL])
/** Other clients and frameworks use such names for the bootstrap brokers. */
const OTHER_NAMES = /bootstrap|broker.?list|^brokers?$|^servers?$/i

export type Warn = (message: string) => void

export class Profile {
  readonly path: string
  readonly #settings: readonly Given[]
  readonly #warn: Warn

  /** Throws if the file cannot be read, or has a misspelled key in place of one that matters. */
  constructor(path: string, warn: Warn) {
    const problems: string[] = []
    this.path = path
    this.#warn = warn
    this.#settings = readSettingsFile(path, problems, []).map((setting) =>
      setting.key === BROKERS_IN_KCAT ? { ...setting, key: BROKERS } : setting,
    )
    if (problems.length > 0) throw new Error(problems[0])
    for (const setting of this.#settings) this.#checkSpelling(setting)
  }

  /** The line that names the brokers. */
  get brokers(): Given | undefined {
    return this.#lastOf(BROKERS)
  }

  get registry(): Given | undefined {
    return this.#lastOf(REGISTRY)
  }

  /** The settings of TLS, the login and the registry, with paths that hold in any working directory. */
  get portableSecurity(): [key: string, value: string][] {
    return this.#settings
      .filter(
        ({ key }) => key === PROTOCOL || key === REGISTRY || /^(ssl\.|sasl\.|config\.providers)[\w.-]*$/.test(key),
      )
      .map(({ key, text }) => [
        key,
        key.endsWith('.location') && /^(?!probe\s*$)[^$]+$/.test(text) ? resolve(text.trim()) : text,
      ])
  }

  /** Other users can read the file, and it has a secret. */
  get isExposed(): boolean {
    const hasSecret = this.#settings.some(({ key }) =>
      /\.(password|secret|jaas\.config|keystore\.key|key\.pem)$/.test(key),
    )
    return hasSecret && process.platform !== 'win32' && (statSync(this.path).mode & 0o044) !== 0
  }

  /**
   * `scheme` is the protocol before the addresses. Reads the stores, and throws if the security cannot be had as it is
   * set.
   */
  security(scheme: string | undefined): ClientSecurity {
    const protocol = this.#lastOf(PROTOCOL)
    if (protocol === undefined && scheme !== undefined)
      return securityOf([...this.#settings, givenOf(scheme)], this.#warn)
    const security = securityOf(this.#settings, this.#warn)
    // Kafka's clients ignore the prefix, so `PLAINTEXT://` stands in files that ask for more.
    if (scheme !== undefined && scheme !== 'PLAINTEXT' && scheme !== protocolOf(security)) {
      throw new Error(`${scheme}:// contradicts ${quote(protocol!)}`)
    }
    const unused = protocol === undefined && this.#settings.find(({ key }) => /^(ssl|sasl)\./.test(key))
    if (unused)
      this.#warn(`${unused.source}: settings of TLS and SASL have no effect without ${PROTOCOL}: using PLAINTEXT`)
    return security
  }

  #lastOf(name: string): Given | undefined {
    return this.#settings.findLast(({ key }) => key === name)
  }

  #checkSpelling(setting: Given): void {
    const meant = meantBy(setting)
    if (meant === undefined || meant === setting.key) return
    // The value is left out: a line that is misread may hold a secret.
    const message = `${setting.source}: ${JSON.stringify(setting.key.slice(0, 100))} is not a known setting; did you mean ${meant}?`
    if (this.#lastOf(meant) === undefined) throw new Error(message)
    this.#warn(message)
  }
}

/** Without a file, `SSL://` trusts the authorities that Node trusts, and there is no login. */
export function securityOfScheme(scheme: string | undefined): ClientSecurity {
  if (scheme?.startsWith('SASL'))
    throw new Error(`${scheme}:// needs a login: name a client.properties with --command-config`)
  return scheme === 'SSL' ? securityOf([givenOf(scheme)]) : PLAINTEXT
}

function securityOf(settings: readonly Given[], warn?: Warn): ClientSecurity {
  return clientSecurityOf(connectionSecurityOf(settings, process.env, warn))
}

function givenOf(scheme: string): Given {
  return { key: PROTOCOL, text: scheme, source: `${scheme}://` }
}

function protocolOf({ tls, login }: ClientSecurity): string {
  return `${login === null ? '' : 'SASL_'}${tls === null ? 'PLAINTEXT' : 'SSL'}`
}

function meantBy({ key, text }: Given): string | undefined {
  // `export KEY=value` and `bootstrap servers=…` are split at their blank.
  const namesBrokers = (OTHER_NAMES.test(key) || /^\S*(?:bootstrap.)?servers?\s*=/i.test(text)) && /:\d/.test(text)
  return KNOWN_NAMES.likelyMeant(key) ?? (namesBrokers ? BROKERS : undefined)
}
