// Joins growth to the admin calls.

import type { AdminFeature } from '../../../client/admin/admin-feature.ts'
import { unknownOf } from '../../../client/routing/brokers.ts'
import { groupWaitsOf } from './group-waits.ts'
import { growthAdvice } from './health.ts'
import { keyRuleIn } from './key-rule.ts'
import { requireChildrenInReset } from './resets.ts'
import { grownTopicsAt } from './state.ts'
import { TRAVELLING_GROWTH } from './travelling.ts'

export const growthInAdmin: AdminFeature = {
  travelling: TRAVELLING_GROWTH,
  survey: async (client, cluster) => ({
    advice: await growthAdvice(client, cluster).catch((error) => [
      `grown topics are unknown: ${unknownOf(error).unknown}`,
    ]),
  }),
  async keyRuleOf(broker, topic) {
    const growth = (await grownTopicsAt(broker, [topic]))[0]?.growth
    return growth === undefined ? null : keyRuleIn(growth)
  },
  waitsOf(cluster, group) {
    const places = group.offsets.map(({ topic, partition, currentOffset }) => ({
      topic,
      partition,
      offset: currentOffset ?? -1,
    }))
    return groupWaitsOf(cluster, group, places)
  },
  validateReset: requireChildrenInReset,
}
