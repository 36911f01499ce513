// Finds the JAAS options of a mechanism: in `sasl.jaas.config`, or else in the file that KAFKA_OPTS names.

import { decodeText, withoutSlashComments } from '../../lib/utf8-text.ts'
import { readBytes } from '../settings-file.ts'
import { LOGIN_MODULES } from './classes.ts'
import { type LoginModule, parseJaasFile, parseJaasText } from './jaas.ts'
import { resolveClientTls } from './resolve-tls.ts'
import { Scope } from './scope.ts'
import type { SaslMechanism, TlsSettings } from './security-settings.ts'

const FILE_OPTION = /^-Djava\.security\.auth\.login\.config==?(?:file:(?:\/\/)?)?(.+)$/s
const WORDS = /(?:"[^"]*"|'[^']*'|\S)+/g
const KERBEROS_MODULE = /\.Krb5LoginModule$/
const READ_OPTIONS = /^(user_.*|username|password|tokenauth|clientId|clientSecret|scope)$/s

/**
 * `sections` are those of the file, of which the first one that is there counts. Without JAAS there are no options.
 * Returns null after a problem.
 */
export function loginOptionsOf(
  scope: Scope,
  mechanism: SaslMechanism,
  sections: readonly string[],
): ReadonlyMap<string, string> | null {
  const text = scope.innermost().get('sasl.jaas.config')
  const file = fileOf(scope.environment.KAFKA_OPTS ?? '')
  try {
    if (text === null && file === undefined) return new Map()
    const options =
      text === null ? optionsInFile(file!, mechanism, sections) : optionsOf(parseJaasText(text), mechanism)
    const isRead = (name: string) => READ_OPTIONS.test(name) || (mechanism === 'OAUTHBEARER' && name.startsWith('ssl.'))
    for (const name of options.keys()) if (!isRead(name)) warnOfOption(scope, name, mechanism)
    return options
  } catch (error) {
    if (text !== null) scope.problem('sasl.jaas.config', `cannot be used: ${(error as Error).message}`)
    else scope.problems.add(`the JAAS file ${file} (KAFKA_OPTS) cannot be used: ${(error as Error).message}`)
    return null
  }
}

/**
 * As in Kafka, the `ssl.*` options of OAUTHBEARER are for the connections to the issuer. Returns nothing if there are
 * none.
 */
export function issuerTlsOf(scope: Scope, options: ReadonlyMap<string, string> | null): { issuerTls?: TlsSettings } {
  const entries = [...(options ?? [])].filter(([key]) => key.startsWith('ssl.'))
  if (entries.length === 0) return {}
  const own = Scope.of(new Map(entries.map(([key, text]) => [key, { key, text, source: 'JAAS' }])), scope.environment)
  const issuerTls = resolveClientTls(own)
  for (const problem of own.problems) scope.problems.add(problem)
  for (const [key] of entries) if (!own.used.has(key)) warnOfOption(scope, key, 'OAUTHBEARER')
  return { issuerTls }
}

function warnOfOption({ warnings }: Scope, name: string, mechanism: SaslMechanism): void {
  warnings.add(`the JAAS option ${JSON.stringify(name.slice(0, 100))} has no effect on ${mechanism}`)
}

/** As in Java, the last option counts. */
function fileOf(javaOptions: string): string | undefined {
  const words = Array.from(javaOptions.matchAll(WORDS), ([word]) => word.replace(/(["'])(.*?)\1/gs, '$2'))
  return words.flatMap((word) => FILE_OPTION.exec(word)?.[1] ?? []).at(-1)
}

function optionsInFile(
  file: string,
  mechanism: SaslMechanism,
  sections: readonly string[],
): ReadonlyMap<string, string> {
  const all = parseJaasFile(decodeText(readBytes(file), withoutSlashComments))
  const modules = sections.map((name) => all.get(name)).find((section) => section !== undefined) ?? []
  // One section serves all mechanisms, and that of GSSAPI is refused where it is enabled.
  const options = optionsOf(
    modules.filter(({ name }) => !KERBEROS_MODULE.test(name)),
    mechanism,
  )
  if ([...options.values()].some((value) => value.includes('${') && value.includes('}'))) {
    throw new Error('a value names a system property of Java: use sasl.jaas.config with config.providers instead')
  }
  return options
}

/** As in Kafka, the name and the password of a login may stand with the module of another mechanism. */
function optionsOf(modules: readonly LoginModule[], mechanism: SaslMechanism): ReadonlyMap<string, string> {
  const known: readonly string[] = Object.values(LOGIN_MODULES)
  if (modules.some(({ name }) => !known.includes(name))) {
    throw new Error(
      `it names a login module that millrace cannot run; that of ${mechanism} is ${LOGIN_MODULES[mechanism]}`,
    )
  }
  return (modules.find(({ name }) => name === LOGIN_MODULES[mechanism]) ?? modules[0])?.options ?? new Map()
}
