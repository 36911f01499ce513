// Reads settings from environment variables, by the rule of Apache Kafka's container image: KAFKA_LOG_RETENTION_MS is
// log.retention.ms.
//
// The container image has its defaults in variables of its own, such as MILLRACE_IMAGE_LOG_DIRS, which yield to every
// other source. A KAFKA_… variable of the image could not be told from one of its user.
//
// Only the command reads them. An embedded broker does not, since the variables belong to its host program.
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { DEFINITIONS } from './definitions.ts'
import { factsOf, KNOWN_NAMES, quote, ZOOKEEPER } from './given.ts'
import { countsWhenEmpty, isAboutSecurity, javaTlsWarnings, securitySettingOf } from './security/variables.ts'
import { topicConfigs } from './topic-configs.ts'
import type { Given } from './values.ts'

export type Environment = Readonly<Record<string, string | undefined>>

/** These variables configure the JVM and its logging. */
const JAVA_VARIABLE = /^KAFKA_(VERSION|HOME|(\w+_)?OPTS|JMX_\w+|(TOOLS_)?LOG4J_\w+)$/

/** Bitnami's image puts KAFKA_CFG_ before the same names. There too, the variable without CFG_ wins. */
const USER_VARIABLE = /^KAFKA_(?:CFG_)?([\w-]+)$/
const IMAGE_VARIABLE = /^MILLRACE_IMAGE_(\w+)$/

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
  const strongerThan = ({ key }: Given) =>
    (SYNONYMS.find((group) => group.includes(key)) ?? [key]).map((name) => given.get(name)).find(Boolean)
  const added = readEnvironment(environment, warnings).filter((entry) => {
    const stronger = strongerThan(entry)
    if (stronger !== undefined) warnings.push(`${quote(entry)} is overruled by ${quote(stronger)}`)
    return stronger === undefined
  })
  for (const entry of added) given.set(entry.key, entry)
  if (added.length > 0) notes.push(`settings from the environment: ${added.map(({ source }) => source).join(', ')}`)

  const advertised = added.find(({ key }) => key === 'advertised.listeners')
  for (const entry of imageDefaults(environment)) {
    if (strongerThan(entry) !== undefined) continue
    const isDerived = entry.key === 'listeners' && advertised !== undefined && !isPublishedPort(advertised, given)
    given.set(entry.key, isDerived ? listenersFor(advertised) : entry)
  }
}

/**
 * Returns a problem if a variable names log directories without data, while the default directory has some. The node
 * would begin empty beside it.
 */
export function validateDirectoryVariable(given: ReadonlyMap<string, Given>, environment: Environment): string[] {
  const entry = given.get('log.dirs') ?? given.get('log.dir')
  if (entry === undefined || !USER_VARIABLE.test(entry.source)) return []
  const hasData = (directory: string) => existsSync(resolve(directory.trim(), 'meta.properties'))
  const ofImage = imageDefaults(environment).find(({ key }) => key === 'log.dirs')
  const byDefault = resolve(ofImage?.text ?? DEFINITIONS.get('log.dir')!.default!)
  if (!hasData(byDefault) || entry.text.split(',').some(hasData)) return []
  return [`${quote(entry)} has no data, but ${byDefault} has: move that while no broker runs, or remove the variable`]
}

function imageDefaults(environment: Environment): Given[] {
  return variablesOf(environment, IMAGE_VARIABLE).filter(({ text }) => text !== '')
}

/** The order is that of the names, with Bitnami's last, so the order of the environment decides nothing. */
function variablesOf(environment: Environment, pattern: RegExp): Given[] {
  const rankOf = (source: string) => Number(source.startsWith('KAFKA_CFG_'))
  return Object.keys(environment)
    .sort()
    .sort((a, b) => rankOf(a) - rankOf(b))
    .flatMap((source) => {
      const [, name] = pattern.exec(source) ?? []
      return name === undefined ? [] : { key: keyOf(name), text: environment[source] ?? '', source }
    })
}

/** A setting's own variable wins over one that stands for it. */
function readEnvironment(environment: Environment, warnings: string[]): Given[] {
  warnings.push(...javaTlsWarnings(environment.KAFKA_OPTS ?? ''))
  const all = variablesOf(environment, USER_VARIABLE).filter(({ source }) => !JAVA_VARIABLE.test(source))
  const settings = new Map<string, Given>()
  const add = (entry: Given) => {
    // Most empty variables count as not set, but an empty cleanup policy keeps all records.
    if (entry.text.trim() === '' && entry.key !== 'log.cleanup.policy' && !countsWhenEmpty(entry, warnings)) return
    const stronger = settings.getOrInsert(entry.key, entry)
    if (stronger !== entry) warnings.push(`${quote(entry)} is overruled by ${quote(stronger)}`)
  }
  const isKnown = ({ key }: Given) => factsOf(key) !== undefined || key === ZOOKEEPER
  for (const entry of all.filter(isKnown)) add(entry)
  for (const unknown of all.filter((entry) => !isKnown(entry))) {
    const entry = securitySettingOf(unknown)
    if (entry === undefined) warnOfUnknown(unknown, warnings)
    else add(entry)
  }
  return [...settings.values()]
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
 * A node that only advertises one PLAINTEXT address names the port at which the image's own is published. Kafka's image
 * gives that no other meaning, since it refuses a node without roles.
 */
function isPublishedPort({ text }: Given, given: ReadonlyMap<string, Given>): boolean {
  return !given.has('process.roles') && /^\s*PLAINTEXT:[^,]*$/i.test(text)
}

/** The listeners bind every interface, as in Kafka's image, since a container is reached by addresses not its own. */
function listenersFor({ text, source }: Given): Given {
  return { key: 'listeners', text: text.replace(/:\/\/[^,]*:/g, '://0.0.0.0:'), source }
}
