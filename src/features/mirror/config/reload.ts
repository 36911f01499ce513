// Reads the settings of one source again, while the node runs.

import { addEnvironment } from '../../../base/config/environment.ts'
import { quote } from '../../../base/config/given.ts'
import { connectionSecurityOf } from '../../../base/config/security/client-properties.ts'
import { resolveVariables } from '../../../base/config/security/config-providers.ts'
import { readSettingsFile } from '../../../base/config/settings-file.ts'
import type { MirrorOrigin, MirrorSource } from './sources.ts'
import { MIRROR_SETTING, mirrorSourcesOf } from './sources.ts'

/** Reads a source's settings as a start would now. Returns null if there are none, and throws if they are invalid. */
export function readMirrorSource({ file, overrides, hasEnvironment }: MirrorOrigin, name: string): MirrorSource | null {
  const problems: string[] = []
  const environment = hasEnvironment ? process.env : {}
  const entries = [...(file === null ? [] : readSettingsFile(file, problems, [])), ...overrides]
  const given = new Map(entries.map((entry) => [entry.key, entry]))
  addEnvironment(given, environment, [], [])
  resolveVariables(given, process.env)

  // A mistake in another source's settings is no reason to refuse this one.
  const own = [...given.values()].filter(({ key }) => MIRROR_SETTING.exec(key)?.[1] === name)
  const [source = null] = mirrorSourcesOf({
    entries: own,
    problems,
    warnings: [],
    quote,
    securityOf: (each, warn) => connectionSecurityOf(each, environment, warn),
  })
  if (problems.length > 0) throw new Error(problems[0])
  return source
}
