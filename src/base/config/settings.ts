// Loads the settings from a .properties file, overrides and the environment. They are validated, resolved and frozen.
//
// The main thread reads them once, at the start. They are plain data, so that they can be posted to the shards.
// `settings['num.partitions']` is a value of its type, and dependent settings are resolved (log.dirs from log.dir,
// log.roll.ms from hours).

import { existsSync } from 'node:fs'
import { type Machine, thisMachine } from '../lib/machine.ts'
import type { Resolution } from './config-feature.ts'
import type { Definition, SettingName, Values } from './definitions.ts'
import { DEFINITIONS } from './definitions.ts'
import { addEnvironment, type Environment, validateDirectoryVariable } from './environment.ts'
import type { OfFeatures } from './features.ts'
import { CONFIG_FEATURES } from './features.ts'
import {
  factsOf,
  isSecretOfFeature,
  KNOWN_NAMES,
  PROVIDER_SETTING,
  quote,
  withoutCredentials,
  withoutValue,
  ZOOKEEPER,
} from './given.ts'
import { assertLimits } from './limits.ts'
import type { Listener } from './listeners.ts'
import { validateIgnoredSetting } from './protective-settings.ts'
import type { Report } from './report.ts'
import type { ResolvedValues } from './resolve.ts'
import { resolveSettings } from './resolve.ts'
import { connectionSecurityOf } from './security/client-properties.ts'
import { resolveVariables } from './security/config-providers.ts'
import { isSecurityKey } from './security/definitions.ts'
import { resolveSecurity } from './security/resolve-security.ts'
import { Scope } from './security/scope.ts'
import type { SecuritySettings } from './security/security-settings.ts'
import { readSettingsFile } from './settings-file.ts'
import { topicConfigs } from './topic-configs.ts'
import type { Given, KeyFacts, Parsed, Value } from './values.ts'
import { canonicalText, parseValue } from './values.ts'

export type Settings = ResolvedValues &
  OfFeatures<'resolve'> & {
    /** The settings that were written, in canonical form, without secrets and unknown names. */
    readonly given: Readonly<Record<string, string>>
    readonly security: SecuritySettings
  }

export interface SettingsSources {
  /** A .properties file, usually Kafka's server.properties. */
  readonly file?: string
  /** Each is `key=value`. They override the file, and a later one overrides an earlier one. */
  readonly overrides: readonly string[]
  /** The `KAFKA_…` variables, which the file and the overrides take precedence over. */
  readonly environment?: Environment
  /** The caller cannot serve other nodes, so a node that names only its own controller is a single node. */
  readonly isSingleNode?: boolean
}

/** The settings are invalid. The message has one line for each problem. */
export class SettingsError extends Error {
  /** The name of the error's class. */
  override name = 'SettingsError'
  /** Each is a sentence that names its setting. */
  readonly problems: readonly string[]

  constructor(problems: readonly string[]) {
    super(problems.join('\n'))
    this.problems = problems
  }
}

/** At most this many problems or warnings are listed. The rest are only counted. */
const LINES_MAX = 100

export function loadSettings(
  sources: SettingsSources,
  machine: Machine = thisMachine(),
): { settings: Settings; warnings: string[]; notes: string[] } {
  const problems: string[] = []
  const warnings: string[] = []
  const warningsOfWhole: string[] = []
  const ignored: string[] = []
  const notes: string[] = []
  const given = new Map<string, Given>()
  const fromFile = readFile(sources, problems, warnings)
  const overrides = readOverrides(sources.overrides, problems)
  for (const entry of [...fromFile, ...overrides]) {
    const earlier = given.get(entry.key)
    if (earlier && entry.source !== '-o') warnings.push(`${quote(earlier)} is overruled at ${entry.source}`)
    given.set(entry.key, entry)
  }
  addEnvironment(given, sources.environment ?? {}, warnings, notes)
  resolveVariables(given, sources.environment ?? process.env)
  problems.push(...validateZooKeeper(given), ...validateDirectoryVariable(given, sources.environment ?? {}))
  // No secret of a feature is ever described.
  const secrets = [...given.values()].filter(({ key }) => isSecretOfFeature(key))
  for (const { key } of secrets) given.delete(key)

  const written: Record<string, Value | null> = {}
  for (const { name, ...facts } of DEFINITIONS.values()) {
    written[name] = facts.default === null ? null : valueOrNull(facts.default, facts)
  }
  for (const entry of given.values()) {
    const definition = DEFINITIONS.get(entry.key)
    // A security setting has an effect only if a listener turns out to use it.
    if (definition && isSecurityKey(entry.key)) {
      ignored.push(entry.key)
      // Passwords are only in `security`, but for this one.
      const isCopied = definition.type !== 'PASSWORD' || entry.key === 'delegation.token.secret.key'
      if (isCopied && entry.unresolved === undefined) take(entry, definition, written, problems)
    } else if (entry.unresolved !== undefined && (definition || TOPIC_DEFAULTS.has(entry.key))) {
      problems.push(`${quote(entry)} ${entry.unresolved}`)
    } else if (definition) take(entry, definition, written, problems)
    else if (!PROVIDER_SETTING.test(entry.key)) validateOther(entry, problems, warnings, ignored)
  }

  const report: Report = {
    problem: (key, reason) => problems.push(`${quote(given.get(key) ?? byDefault(key))} ${reason}`),
    warn: (line) => warningsOfWhole.push(line),
    note: (line) => notes.push(line),
    isGiven: (key) => given.has(key),
  }
  // Values that did not parse have their default here, so that the rest is still validated.
  const resolved = resolveSettings(written as unknown as Values, machine, sources.isSingleNode !== true, report)
  const resolution: Resolution<Values> = {
    values: written as unknown as Values,
    report,
    secrets: {
      entries: secrets,
      problems,
      warnings,
      quote,
      securityOf: (entries, warn) => connectionSecurityOf(entries, sources.environment ?? {}, warn),
    },
    origin: { file: sources.file, overrides, hasEnvironment: sources.environment !== undefined },
  }
  const ofFeatures: OfFeatures<'resolve'> = Object.assign(
    {},
    ...CONFIG_FEATURES.map((feature) => feature.resolve?.(resolution as Resolution<never>)),
  )
  const scope = Scope.of(given, sources.environment ?? {})
  const security = resolveSecurity(resolved, scope, report)
  const unused = ignored.filter((key) => !scope.used.has(key))
  if (unused.length > 0) warnings.push(`settings of Kafka that have no effect here: ${unused.join(', ')}`)
  const settings: Settings = { ...resolved, ...ofFeatures, security, given: textsOf(given.values()) }
  problems.push(...scope.problems)
  warnings.push(...scope.warnings)
  problems.push(...assertLimits(settings, given.has('millrace.journal.bytes')))
  if (problems.length > 0) throw new SettingsError(limited(problems))
  return { settings: deepFreeze(settings), warnings: [...limited(warnings), ...limited(warningsOfWhole)], notes }
}

/** Throws if the settings describe a node of a cluster, which `caller` cannot run. */
export function requireLoneNode({ cluster }: Settings, caller: string): void {
  if (cluster === null) return
  throw new SettingsError([
    `${caller} runs a node that is a cluster of its own, but process.roles and controller.quorum.* are of a node among others: ` +
      '`millrace start` runs those',
  ])
}

/** Returns the listeners that clients and brokers connect to: all but the controller listeners. */
export function brokerListeners(settings: Settings): readonly Listener[] {
  return settings.listeners.filter(({ name }) => !settings['controller.listener.names'].includes(name))
}

function limited(lines: readonly string[]): string[] {
  if (lines.length <= LINES_MAX) return [...lines]
  return [...lines.slice(0, LINES_MAX), `${lines.length - LINES_MAX} more like these are not shown`]
}

function byDefault(key: SettingName): Given {
  return { key, text: DEFINITIONS.get(key)!.default ?? '', source: 'default' }
}

/**
 * The settings of a ZooKeeper broker name no controller, so each such broker would found a cluster of its own. Kafka
 * ignores the setting only beside a node's roles and its quorum.
 */
function validateZooKeeper(given: ReadonlyMap<string, Given>): string[] {
  const has = (key: string) => Boolean(given.get(key)?.text.trim())
  const hasQuorum = has('controller.quorum.voters') || has('controller.quorum.bootstrap.servers')
  if (!has(ZOOKEEPER) || (has('process.roles') && has('controller.listener.names') && hasQuorum)) return []
  return [
    `${ZOOKEEPER} (${given.get(ZOOKEEPER)!.source}) asks for ZooKeeper, which neither millrace nor Kafka 4 uses. ` +
      'For a single node, remove it. For a cluster, set process.roles, controller.listener.names and ' +
      'controller.quorum.voters',
  ]
}

/** As in Kafka, a list loses its repeated members, and must not have an empty one. */
function parseSetting({ text }: Given, facts: KeyFacts): Parsed {
  const parsed = parseValue(text, facts)
  if ('problem' in parsed || !Array.isArray(parsed.value)) return parsed
  return parsed.value.includes('') ? { problem: 'has a comma too many' } : { value: [...new Set(parsed.value)] }
}

function take(entry: Given, definition: Definition, written: Record<string, Value | null>, problems: string[]): void {
  const parsed = parseSetting(entry, definition)
  if ('problem' in parsed) problems.push(`${quote(entry)} ${parsed.problem}`)
  else written[definition.name] = parsed.value
}

/** Returns the values in canonical form, without secrets and unknown keys. */
function textsOf(entries: Iterable<Given>): Record<string, string> {
  const texts: Record<string, string> = {}
  for (const { key, text } of entries) {
    const type = factsOf(key)?.type ?? 'PASSWORD'
    if (type !== 'PASSWORD') texts[key] = canonicalText(withoutCredentials(text), type)
  }
  return texts
}

/** These settings of Kafka are topic defaults. Topics read them from `given`. */
const TOPIC_DEFAULTS = new Set([...topicConfigs.values()].flatMap(({ synonyms }) => synonyms.map(({ name }) => name)))

/**
 * Validates a key that millrace does not act on: one of Kafka's, a typo, or a plugin's. Kafka's harmless ones are added
 * to `ignored`.
 */
function validateOther(entry: Given, problems: string[], warnings: string[], ignored: string[]): void {
  const facts = factsOf(entry.key)
  if (facts) {
    const parsed = parseSetting(entry, facts)
    const problem = 'problem' in parsed ? parsed.problem : validateIgnoredSetting(entry.key, entry.text)
    if (problem !== null) problems.push(`${quote(entry)} ${problem}`)
    else if (!TOPIC_DEFAULTS.has(entry.key)) ignored.push(entry.key)
    return
  }
  const meant = KNOWN_NAMES.likelyMeant(entry.key)
  if (meant !== undefined) problems.push(`${quote(entry)} is unknown; did you mean ${meant}?`)
  else if (entry.key.startsWith('millrace.')) problems.push(`${quote(entry)} is unknown`)
  else warnings.push(`${quote(entry)} is unknown and ignored`)
}

function valueOrNull(text: string, facts: KeyFacts): Value | null {
  const parsed = parseValue(text, facts)
  return 'value' in parsed ? parsed.value : null
}

/** In `-o key value` and `-o key= value`, the value takes the place of the file, and may be a secret. */
function readFile({ file, overrides }: SettingsSources, problems: string[], warnings: string[]): Given[] {
  if (file === undefined) return []
  const mayBeValue = overrides.some((override) => !/=\s*\S/.test(override)) && !existsSync(file)
  if (!mayBeValue) return readSettingsFile(file, problems, warnings)
  problems.push('the settings file does not exist: if that word is the value of an -o, write key=value without a blank')
  return []
}

function readOverrides(overrides: readonly string[], problems: string[]): Given[] {
  return overrides.flatMap((override) => {
    const at = override.indexOf('=')
    if (at > 0) return [{ key: override.slice(0, at).trim(), text: override.slice(at + 1), source: '-o' }]
    problems.push(`-o ${at === 0 ? '=…' : withoutValue(override)} is not key=value`)
    return []
  })
}

function deepFreeze<T extends object>(value: T): T {
  for (const member of Object.values(value)) {
    if (typeof member === 'object' && member !== null) deepFreeze(member)
  }
  return Object.freeze(value)
}
