// Defines the topic config that protects a topic from deletion. Pure. The rules are in
// cluster/controller/deletion-protection.ts.

import { SCHEMAS_TOPIC } from '../../model/internal-topics.ts'

export const PROTECTED = 'millrace.deletion.protected'
/** This broker setting is no synonym: a topic gets it when it is created, so that no later change unprotects it. */
export const PROTECTED_DEFAULT = 'millrace.deletion.protected.default'

export const PROTECTED_CONFIG = {
  name: PROTECTED,
  type: 'BOOLEAN',
  default: 'false',
  rule: null,
  synonyms: [],
  documentation:
    'Whether every deletion of the topic is refused. Retention and DeleteRecords still remove records. For `_schemas` the default is true.',
} as const

/** Without its schemas, no record that has one can be read, and the registry would give their ids again. */
export function withDefaultProtection(topic: string, configs: ReadonlyMap<string, string> | undefined) {
  return topic === SCHEMAS_TOPIC ? new Map([[PROTECTED, 'true'], ...(configs ?? [])]) : configs
}

export function protectedMessage(topic: string): string {
  return `The topic ${topic} has ${PROTECTED}=true. To delete it, set that config to false first.`
}
