// Joins growth to the Node API.

import { checkName, partitionsOf } from '../../../apps/node-api/admin/checks.ts'
import type { AdminHost, NodeApiFeature } from '../../../apps/node-api/node-api-feature.ts'
import { checkChoice, checkOptions, checkWholeNumber } from '../../../base/config/options.ts'
import { KEY_HASHES } from '../../../base/model/key-hashes.ts'
import { callController } from '../../../client/admin/private-calls.ts'
import type { GrowthDescription } from '../admin/describe.ts'
import { describeGrowths } from '../admin/describe.ts'
import { growTopic } from '../admin/grow.ts'
import type { GrowthOptions, GrowthPlan } from '../admin/plan.ts'
import { planGrowth } from '../admin/plan.ts'
import { RELEASE_GROUP } from '../model/calls.ts'

/** The options of `growTopicInOrder`. */
export interface GrowInOrderOptions extends GrowthOptions {
  /** Only checks the growth, and says what it would do. */
  readonly dryRun?: boolean
}

/** The admin calls for topics that grow with their keys in order. */
export interface GrowthCalls {
  /**
   * Multiplies the topic's partitions, and keeps each key's records in order for groups. It resolves once the new
   * partitions take records, and rejects with the reason if the order cannot be kept.
   */
  growTopicInOrder(topic: string, options: GrowInOrderOptions): Promise<GrowthPlan>
  /** Resolves to the cuts of a topic that has grown in order, and to the groups that wait. It is null for any other. */
  describeGrowth(topic: string): Promise<GrowthDescription | null>
  /** Gives a group all partitions of a grown topic now, out of order. With `isReleased` false it waits again. */
  releaseGroup(topic: string, group: string, isReleased?: boolean): Promise<void>
}

export const growthInNodeApi: NodeApiFeature = {
  admin: { calls: growthCalls, refusalOnEngine: 'no topic of an engine grows in order. Use addPartitions' },
}

function growthCalls(host: AdminHost): GrowthCalls {
  return {
    async growTopicInOrder(topic: string, options: GrowInOrderOptions): Promise<GrowthPlan> {
      checkName('growTopicInOrder', topic)
      checkOptions('growTopicInOrder', options, {
        times: ['number'],
        hash: ['string'],
        force: ['boolean'],
        dryRun: ['boolean'],
      })
      checkWholeNumber('times', options.times, 2, 100_000)
      if (options.hash !== undefined) checkChoice('hash', options.hash, KEY_HASHES)
      const plan = await host.retry(async (cluster, broker) => {
        await partitionsOf(broker, topic)
        return planGrowth(cluster, broker, topic, options)
      })
      if (options.dryRun) return plan

      await host.once((cluster) => growTopic(cluster, plan))
      await host.onPartitionsChanged(topic)
      return plan
    },

    async describeGrowth(topic: string): Promise<GrowthDescription | null> {
      checkName('describeGrowth', topic)
      return host.retry(async (cluster, broker) => {
        await partitionsOf(broker, topic)
        return (await describeGrowths(cluster, broker, [topic]))[0] ?? null
      })
    },

    async releaseGroup(topic: string, group: string, isReleased = true): Promise<void> {
      checkName('releaseGroup', topic)
      if (typeof group !== 'string' || typeof isReleased !== 'boolean')
        throw new TypeError('releaseGroup takes a topic, a group, and perhaps a boolean')
      await host.retry(async (_, broker) => {
        await partitionsOf(broker, topic)
        await callController(broker, RELEASE_GROUP, { topic, group, isReleased })
      })
    },
  }
}
