// Lists Apache Kafka's settings that protect data in a way that millrace cannot, or that need a Java plugin. A node
// refuses to run with them, unless they are off.
//
// Pure. Each function returns the error text that follows "key=value", or null if the value may be ignored.
import { changeableDefaults } from './changeable-defaults.ts'
import { isConnectionLimit } from './connection-limits.ts'
import { factsOf, withoutListener } from './given.ts'
import { canonicalText, parseValue } from './values.ts'

/** By name, the reason why any value but Kafka's default is rejected. */
export const PROTECTIVE_SETTINGS: ReadonlyMap<string, string> = new Map([
  ['create.topic.policy.class.name', 'asks for a policy, which millrace cannot run: clients could create any topic'],
  ['alter.config.policy.class.name', 'asks for a policy, which millrace cannot run: clients could change any config'],
  ['group.streams.assignors', 'asks for a Java class, which millrace cannot run: its only assignor is sticky'],
  [
    'group.streams.topology.description.plugin.class',
    'asks for a plugin, which millrace cannot run: no topology description would be stored or deleted',
  ],
])

const VARIABLE = /\$\{[^}:]+:[^}]*\}/
const UNRESOLVED =
  "names a variable of config.providers, which millrace resolves only in a node's own settings: write the value itself"

/** Validates a setting of Kafka's that millrace does not act on, from a file, an option or the environment. */
export function validateIgnoredSetting(key: string, text: string): string | null {
  if (blocksClients(key, text))
    return 'keeps clients out of one listener, and millrace has limits only for all listeners'
  const reason = PROTECTIVE_SETTINGS.get(key)
  if (reason === undefined) return null
  const { type, default: byDefault } = factsOf(key)!
  return canonicalText(text, type) === (byDefault ?? '') ? null : reason
}

/**
 * Validates a broker setting that is stored in the metadata, or is about to be. In Kafka it overrides the file, but in
 * millrace only `changeableDefaults` do. `inFile` is the value in the node's file.
 */
export function validateStoredSetting(key: string, text: string, inFile: string | undefined): string | null {
  if (changeableDefaults.has(key)) return VARIABLE.test(text) ? UNRESOLVED : null
  const facts = factsOf(key)
  // Kafka ignores these too.
  if (facts?.update === undefined || 'problem' in parseValue(text, facts)) return null
  if (canonicalText(text, facts.type) === inFile) return null
  if (key === 'listeners' || key === 'listener.security.protocol.map') {
    return "decides who may connect, and millrace reads it only from a node's file, which does not say the same"
  }
  return validateIgnoredSetting(key, text)
}

/** A limit of 0 keeps clients out, so it works as an access list. */
function blocksClients(key: string, text: string): boolean {
  return isConnectionLimit(withoutListener(key)) && /(^|:)\s*\+?0+\s*(,|$)/.test(text)
}
