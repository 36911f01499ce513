// Resolves `millrace.mirror.source.<name>.<key>`: each source's address, and a client's security settings.

import { resolve } from 'node:path'
import { listOf } from '../../../base/config/config-value.ts'
import { addEnvironment, type Environment } from '../../../base/config/environment.ts'
import { type Given, MIRROR_SETTING, quote } from '../../../base/config/given.ts'
import { type Endpoint, parseEndpoint } from '../../../base/config/listeners.ts'
import { connectionSecurityOf } from '../../../base/config/security/client-properties.ts'
import { resolveVariables } from '../../../base/config/security/config-providers.ts'
import type { ConnectionSecurity } from '../../../base/config/security/security-settings.ts'
import { readSettingsFile } from '../../../base/config/settings-file.ts'
import { groupBy } from '../../../base/lib/group-by.ts'

export interface MirrorSource {
  readonly name: string
  readonly bootstrap: readonly Pick<Endpoint, 'host' | 'port'>[]
  readonly security: ConnectionSecurity
}

/** Where a node's sources come from, so that it can read them again while it runs. */
export interface MirrorOrigin {
  readonly file: string | null
  /** The overrides of sources and of config providers. Their variables are not resolved. */
  readonly overrides: readonly Given[]
  readonly hasEnvironment: boolean
}

export function mirrorOriginOf(file: string | undefined, overrides: readonly Given[], hasEnvironment: boolean) {
  return {
    file: file === undefined ? null : resolve(file),
    overrides: overrides.filter(({ key }) => MIRROR_SETTING.test(key) || key.startsWith('config.providers')),
    hasEnvironment,
  } satisfies MirrorOrigin
}

/** Reads a source's settings as a start would now. Returns null if there are none, and throws if they are invalid. */
export function readMirrorSource({ file, overrides, hasEnvironment }: MirrorOrigin, name: string): MirrorSource | null {
  const problems: string[] = []
  const environment = hasEnvironment ? process.env : {}
  const entries = [...(file === null ? [] : readSettingsFile(file, problems, [])), ...overrides]
  const given = new Map(entries.map((entry) => [entry.key, entry]))
  addEnvironment(given, environment, [], [])
  resolveVariables(given, process.env)

  // A mistake in another source's settings is no reason to refuse this one.
  const own = new Map([...given].filter(([key]) => MIRROR_SETTING.exec(key)?.[1] === name))
  const [source = null] = takeMirrorSources(own, environment, problems, [])
  if (problems.length > 0) throw new Error(problems[0])
  return source
}

/** Removes their entries from `given`, so that no secret of theirs is ever described. */
export function takeMirrorSources(
  given: Map<string, Given>,
  environment: Environment,
  problems: string[],
  warnings: string[],
): MirrorSource[] {
  const all = [...given.values()].filter(({ key }) => MIRROR_SETTING.test(key))
  for (const { key } of all) given.delete(key)
  return [...groupBy(all, ({ key }) => MIRROR_SETTING.exec(key)![1]!)].flatMap(([name, prefixed]) => {
    const entries = prefixed.map((entry) => ({ ...entry, key: entry.key.replace(MIRROR_SETTING, '') }))
    const named = (line: string) => `the mirror source ${name}: ${line}`
    try {
      requireKnown(entries)
      const security = connectionSecurityOf(entries, environment, (line) => warnings.push(named(line)))
      return { name, bootstrap: bootstrapOf(entries), security }
    } catch (error) {
      problems.push(...(error as Error).message.split('\n').map(named))
      return []
    }
  })
}

function requireKnown(entries: readonly Given[]): void {
  const hasProtocol = entries.some(({ key }) => key === 'security.protocol')
  for (const entry of entries.filter(({ key }) => key !== 'bootstrap.servers' && key !== 'security.protocol')) {
    if (!/^(ssl|sasl)\./.test(entry.key))
      throw new Error(
        `${quote(entry)} is unknown: a source takes bootstrap.servers, security.protocol, ssl.* and sasl.*`,
      )
    if (!hasProtocol) throw new Error(`${quote(entry)} needs security.protocol`)
  }
}

function bootstrapOf(entries: readonly Given[]): MirrorSource['bootstrap'] {
  const entry = entries.find(({ key }) => key === 'bootstrap.servers')
  const items = listOf(entry?.text ?? '')
  if (entry === undefined || items.length === 0) throw new Error('bootstrap.servers is not set')
  return items.map((item) => {
    const { host, port } = parseEndpoint(`SOURCE://${item}`) ?? {}
    if (!host || !port) throw new Error(`${quote(entry)} ${entry.unresolved ?? 'is not a list of host:port'}`)
    return { host, port }
  })
}
