// Tells the brokers' own topics from those of users.
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from './ids.ts'

/** The schema registry keeps all that it knows in this topic. */
export const SCHEMAS_TOPIC = '_schemas'

/** Only the coordinators write to these topics. */
const internalTopics = new Set([OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC])

export function isInternalTopic(name: string): boolean {
  return internalTopics.has(name)
}

/** Metadata responses mark these topics. The registry's is otherwise an ordinary topic, which clients write to. */
export function isListedAsInternal(name: string): boolean {
  return name === SCHEMAS_TOPIC || isInternalTopic(name)
}
