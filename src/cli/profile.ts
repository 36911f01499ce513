// The profile: a client.properties as Kafka's tools take it. The commands use its brokers, and no other setting.
//
// A typo in it must not silently send a command to the default broker, which may belong to another cluster.
import { type Given, quote } from '../config/given.ts'
import { KnownNames } from '../config/names.ts'
import { readSettingsFile } from '../config/settings-file.ts'

const BROKERS = 'bootstrap.servers'
const PROTOCOL = 'security.protocol'
const KNOWN_NAMES = new KnownNames([BROKERS, PROTOCOL])
/** Other clients and frameworks use such names for the bootstrap brokers. */
const OTHER_NAMES = /bootstrap|broker.?list|^brokers?$|^servers?$/i

/** Returns the line that names the brokers, or null if none does. Throws if the file is invalid or asks for something unsupported. */
export function brokersOfProfile(file: string, warn: (message: string) => void): Given | null {
  const problems: string[] = []
  const settings = readSettingsFile(file, problems, [])
  if (problems.length > 0) throw new Error(problems[0])
  const lastOf = (name: string) => settings.findLast(({ key }) => key === name)
  for (const setting of settings) {
    const meant = meantBy(setting)
    if (meant === undefined || meant === setting.key) continue
    // The value is left out: a line that is misread may hold a secret.
    const message = `${setting.source}: ${JSON.stringify(setting.key.slice(0, 100))} is not a known setting; did you mean ${meant}?`
    if (lastOf(meant) === undefined) throw new Error(message)
    warn(message)
  }
  const protocol = lastOf(PROTOCOL)
  if (protocol !== undefined && protocol.text.trim().toUpperCase() !== 'PLAINTEXT') {
    const hint = /["'#]/.test(protocol.text) ? ', and quotes or a comment are part of a value' : ''
    throw new Error(`${quote(protocol)} is not supported: the commands use PLAINTEXT only${hint}`)
  }
  return lastOf(BROKERS) ?? null
}

function meantBy({ key, text }: Given): string | undefined {
  // `export KEY=value` and `bootstrap servers=…` are split at their blank.
  const namesBrokers = (OTHER_NAMES.test(key) || /^\S*(?:bootstrap.)?servers?\s*=/i.test(text)) && /:\d/.test(text)
  return KNOWN_NAMES.likelyMeant(key) ?? (namesBrokers ? BROKERS : undefined)
}
