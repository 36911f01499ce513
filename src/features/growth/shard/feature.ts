// Joins growth to a shard. Until a topic grows, the shard has nothing of it but a listener and an idle policy on
// groups.
//
// Owner: the shard.

import { Lazy } from '../../../base/lib/lazy.ts'
import type { ShardFeature } from '../../../server/shard/shard-feature.ts'
import type { GrowthCalls, OffsetLookUp } from '../coordinator/contract.ts'
import { groupPolicy } from '../coordinator/group-policy.ts'
import { describeGrown, growthOf, storedGrowthOf } from '../metadata/growths.ts'
import type { GrowthShardCalls } from './control-calls.ts'
import { groupGrowths } from './group-growths.ts'
import { GrownTopics } from './grown-topics.ts'
import { GrowthListener } from './growth-listener.ts'
import { GrowthPolicy, growthPolicyIn } from './growth-policy.ts'
import { parentCalls } from './parent-calls.ts'
import { ParentHold } from './parent-hold.ts'
import { explanationOf, MISPLACED_KEYS } from './refusals.ts'
import { topicUsersOf } from './topic-users.ts'

export const growthOnShard: ShardFeature = {
  name: 'growth',
  describeTravelling: describeGrown,
  build(host) {
    const { core, logs, reading, options } = host
    const { image, clock } = core
    const grown = new Lazy(
      () => new GrownTopics(host),
      (built) => {
        host.addParts([built, ...built.plainProducers.parts, built.toLeaders, built.toParents])
        host.addScreen((call) => built.wholeNudges.screen(call, core.routes))
      },
    )
    const listener = new GrowthListener(core, logs.manager, grown.get)
    const lookUpOffset = (lookUp: OffsetLookUp) => grown.get().lookUpOffset(lookUp)
    const calls: GrowthShardCalls = {
      async topicUsers(name) {
        const topic = image.topics.byName(name)
        const { clients: connections } = options
        return topic && connections
          ? topicUsersOf(topic, { clock, arena: core.arena, connections, sessions: reading.fetches.sessions })
          : []
      },
      steadyParents: (topicId) => grown.built?.plainProducers.steadyParents(topicId) ?? [],
      hasNewcomers: () => grown.built?.plainProducers.hasNewcomers === true,
      refusedProducers: () => grown.built?.refusedProducers.recent() ?? [],
    }
    const growths = groupGrowths(image)
    const groupCalls: GrowthCalls = {
      lookUpOffset: (lookUp, onFound) => void lookUpOffset(lookUp).then(onFound),
      confirmMetadata: (onResult) => void Promise.resolve(options.confirmMetadata?.() ?? true).then(onResult),
    }
    return {
      calls,
      listener,
      policyOf(name) {
        const topic = image.topics.byName(name)
        return topic && storedGrowthOf(image, topic.topicId)
          ? new GrowthPolicy(image, topic, () => grown.get().rules)
          : null
      },
      requests: {
        ...parentCalls(reading.ownerCalls, image, () => grown.get().parents),
        explain(error, { topic, partition, caller, clientSoftware }) {
          if (error === MISPLACED_KEYS) grown.get().refusedProducers.add(topic, partition, caller)
          return explanationOf(error, clientSoftware)
        },
        defersTransaction: (topic, producerId) =>
          grown.built?.wholeNudges.defersTransaction(image.topics.byName(topic)?.topicId ?? '', producerId) ?? false,
      },
      groupPolicy: (machine) => groupPolicy(machine, growths, groupCalls),
      barrierOf(groupId, route, onChange) {
        if (growthOf(image, route.topic.image.topicId) === null) return null
        return new ParentHold(
          groupId,
          route,
          { image, shareStates: host.shareGroups().shareStates, lookUpOffset },
          onChange,
        )
      },
      open: () => listener.open(),
      pins: (route) => grown.built?.isSettling(route) === true,
      onArrived(log) {
        if (growthPolicyIn(log.policies)?.shown) grown.get().onArrived(log)
      },
    }
  },
}
