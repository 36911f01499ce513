// Finds the JAAS options of a mechanism: in `sasl.jaas.config`, or else in the file that KAFKA_OPTS names.
import { readBytes } from '../settings-file.ts'
import { decodeSettings } from '../settings-text.ts'
import { LOGIN_MODULES } from './classes.ts'
import { type LoginModule, parseJaasFile, parseJaasText } from './jaas.ts'
import type { Scope } from './scope.ts'
import type { SaslMechanism } from './security-settings.ts'

const FILE_OPTION = /^-Djava\.security\.auth\.login\.config==?(?:file:(?:\/\/)?)?(.+)$/s
const WORDS = /(?:"[^"]*"|'[^']*'|\S)+/g
const KERBEROS_MODULE = /\.Krb5LoginModule$/

/**
 * `sections` are those of the file, of which the first one that is there counts. Without JAAS there are no options. Returns null
 * after a problem.
 */
export function loginOptionsOf(
  scope: Scope,
  mechanism: SaslMechanism,
  sections: readonly string[],
): ReadonlyMap<string, string> | null {
  const text = scope.innermost().get('sasl.jaas.config')
  const file = fileOf(scope.environment.KAFKA_OPTS ?? '')
  try {
    if (text !== null) return optionsOf(parseJaasText(text), mechanism)
    return file === undefined ? new Map() : optionsInFile(file, mechanism, sections)
  } catch (error) {
    if (text !== null) scope.problem('sasl.jaas.config', `cannot be used: ${(error as Error).message}`)
    else scope.problems.add(`the JAAS file ${file} (KAFKA_OPTS) cannot be used: ${(error as Error).message}`)
    return null
  }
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
  const all = parseJaasFile(decodeSettings(readBytes(file)).text)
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
