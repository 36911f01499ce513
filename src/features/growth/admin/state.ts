// Reads and changes the stored state of grown topics. features/growth/README.md explains the terms.
import { optionalConfigsOf } from '../../../client/admin/configs.ts'
import { callBroker } from '../../../client/admin/private-calls.ts'
import type { Client } from '../../../client/client.ts'
import { DESCRIBE_GROWTHS } from '../model/calls.ts'
import type { TopicGrowth } from '../model/growth.ts'

export const STRAYS_CONFIG = 'millrace.growth.strays'

/** A topic that has grown with its keys in order. */
export type GrownTopic = TopicGrowth & { readonly growth: NonNullable<TopicGrowth['growth']> }

/** Resolves to those of the topics that have grown, or to all such topics for null. Apache Kafka has none. */
export async function grownTopicsAt(broker: Client, topics: readonly string[] | null): Promise<GrownTopic[]> {
  return (await growthsAt(broker, topics)).filter((each): each is GrownTopic => each.growth !== null)
}

/** This also has the compacted topics whose first growth is still hidden. */
export async function growthsAt(broker: Client, topics: readonly string[] | null): Promise<TopicGrowth[]> {
  if (topics?.length === 0) return []
  const described = await callBroker(broker, DESCRIBE_GROWTHS, { topics: topics ?? [] })
  return described?.filter(({ growth, comingGrowth }) => growth !== null || comingGrowth !== undefined) ?? []
}

/** It resolves to false if the user may not see the topic's configs. */
export async function acceptsStrays(broker: Client, topic: string): Promise<boolean> {
  const [result] = await optionalConfigsOf(broker, [{ topic }], [STRAYS_CONFIG])
  return result?.configs.some(({ name, value }) => name === STRAYS_CONFIG && value === 'accept') ?? false
}
