// Places the records that millrace's producers and tools write. A feature may make a topic take a key only where its
// own hash puts it, which may not be where the key was before.

import { hashOfKey, UNPLACED } from '../../base/model/key-hashes.ts'
import type { Client } from '../client.ts'
import { ignoreRefusal } from '../routing/retries.ts'
import type { Router } from '../routing/router.ts'
import { TopicLeaders } from '../routing/topic-leaders.ts'
import type { KeyRule } from './admin-feature.ts'
import { ADMIN_FEATURES } from './features.ts'

/** Returns the partition that the topic demands for the key, or else `preferred`. */
export type Placement = (key: Uint8Array | null, preferred: number) => number

export async function keyRuleOf(broker: Client, topic: string): Promise<KeyRule | null> {
  const rules = await Promise.all(ADMIN_FEATURES.map((feature) => feature.keyRuleOf?.(broker, topic)))
  return rules.find(Boolean) ?? null
}

/**
 * Returns the leaders for a producer, which then follows the topic's hash. Without the right to know it, it does not.
 */
export function producerLeaders(router: Router, topic: string): TopicLeaders {
  const leaders = new TopicLeaders(router, topic, 'producer')
  leaders.lookUpHash = async (broker) => (await keyRuleOf(broker, topic).catch(ignoreRefusal))?.hash ?? null
  return leaders
}

export async function placementOf(broker: Client, topic: string): Promise<Placement> {
  const rule = await keyRuleOf(broker, topic)
  return (key, preferred) => {
    if (rule === null || key === null) return preferred
    const hashed = hashOfKey(rule.hash, key, 0, key.length)
    return hashed === UNPLACED ? preferred : hashed % rule.partitionCount
  }
}
