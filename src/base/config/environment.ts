// Reads settings from environment variables, by the rule of Apache Kafka's container image: KAFKA_LOG_RETENTION_MS is
// log.retention.ms.
//
// Only the command reads them. An embedded broker does not, since the variables belong to its host program.
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { DEFINITIONS } from './definitions.ts'
import { factsOf, KNOWN_NAMES, quote } from './given.ts'
import { countsWhenEmpty, isAboutSecurity, javaTlsWarnings, securitySettingOf } from './security/variables.ts'
import { topicConfigs } from './topic-configs.ts'
import type { Given } from './values.ts'

export type Environment = Readonly<Record<string, string | undefined>>

/** These variables configure the JVM and its logging. */
const JAVA_VARIABLE = /^KAFKA_(VERSION|HOME|(\w+_)?OPTS|JMX_\w+|(TOOLS_)?LOG4J_\w+)$/

/** Each group has synonyms of one setting. If one of them is set, variables for the others are ignored. */
const SYNONYMS: readonly (readonly string[])[] = [
  ['log.dirs', 'log.dir'],
  ['node.id', 'broker.id'],
  ['inter.broker.listener.name', 'security.inter.broker.protocol'],
  ...Array.from(topicConfigs.values(), ({ synonyms }) => synonyms.map(({ name }) => name)),
]

/** Adds the variables that the file and the options, which are in `given`, do not override. */
export function addEnvironment(
  given: Map<string, Given>,
  environment: Environment,
  warnings: string[],
  notes: string[],
): void {
  const added = readEnvironment(environment, warnings).filter((entry) => {
    const names = SYNONYMS.find((group) => group.includes(entry.key)) ?? [entry.key]
    const stronger = names.map((name) => given.get(name)).find((other) => other !== undefined)
    if (stronger !== undefined) warnings.push(`${quote(entry)} is overruled by ${quote(stronger)}`)
    return stronger === undefined && !isDataElsewhere(entry, warnings)
  })
  for (const entry of added) given.set(entry.key, entry)
  const advertised = added.find(({ key }) => key === 'advertised.listeners')
  if (advertised !== undefined && !given.has('listeners')) given.set('listeners', listenersFor(advertised))
  if (added.length > 0) notes.push(`settings from the environment: ${added.map(({ source }) => source).join(', ')}`)
}

/** Bitnami's image puts KAFKA_CFG_ before the same names. A setting's own variable wins over one that stands for it. */
function readEnvironment(environment: Environment, warnings: string[]): Given[] {
  warnings.push(...javaTlsWarnings(environment.KAFKA_OPTS ?? ''))
  const all = Object.entries(environment).flatMap(([source, text = '']) => {
    const [, name] = /^KAFKA_(?:CFG_)?([\w-]+)$/.exec(source) ?? []
    return name === undefined || JAVA_VARIABLE.test(source) ? [] : [{ key: keyOf(name), text, source }]
  })
  // Most empty variables count as not set, but an empty cleanup policy keeps all records.
  const isSet = (entry: Given) =>
    entry.text.trim() !== '' || entry.key === 'log.cleanup.policy' || countsWhenEmpty(entry, warnings)
  const known: Given[] = all.filter((entry) => factsOf(entry.key) !== undefined && isSet(entry))
  for (const unknown of all.filter(({ key }) => factsOf(key) === undefined)) {
    const entry = securitySettingOf(unknown)
    const stronger = known.find(({ key }) => key === entry?.key)
    if (entry === undefined) warnOfUnknown(unknown, warnings)
    else if (stronger !== undefined) warnings.push(`${quote(entry)} is overruled by ${quote(stronger)}`)
    else if (isSet(entry)) known.push(entry)
  }
  return known
}

function warnOfUnknown({ key, text, source }: Given, warnings: string[]): void {
  if (text.trim() === '') return
  const meant = KNOWN_NAMES.likelyMeant(key)
  if (meant !== undefined) warnings.push(`${source} is no setting; did you mean ${variableOf(meant)}?`)
  else if (isAboutSecurity(source)) warnings.push(`${source} is no setting, and has no effect on TLS or SASL`)
}

/** Three underscores are a hyphen, two an underscore, one a dot. */
function keyOf(name: string): string {
  return name.toLowerCase().replaceAll('___', '-').replaceAll('__', '\0').replaceAll('_', '.').replaceAll('\0', '_')
}

function variableOf(key: string): string {
  return `KAFKA_${key.replaceAll('.', '_').toUpperCase()}`
}

/**
 * The listeners bind every interface, as in the image, since a container is reached by addresses that are not its own.
 */
function listenersFor({ text, source }: Given): Given {
  return { key: 'listeners', text: text.replace(/:\/\/[^,]*:/g, '://0.0.0.0:'), source }
}

/** Earlier versions ignored the variable, and kept their data in the default directory. That directory stays in use. */
function isDataElsewhere(entry: Given, warnings: string[]): boolean {
  if (entry.key !== 'log.dirs' && entry.key !== 'log.dir') return false
  const hasData = (directory: string) => existsSync(resolve(directory.trim(), 'meta.properties'))
  const byDefault = DEFINITIONS.get('log.dir')!.default!
  if (!hasData(byDefault) || entry.text.split(',').some(hasData)) return false
  warnings.push(
    `${quote(entry)} does not count, for the data is in ${resolve(byDefault)}: move it while no broker runs`,
  )
  return true
}
