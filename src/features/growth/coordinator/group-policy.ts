// Assembles growth's policy on the groups of one machine. It covers every topic that has more partitions than before,
// with or without order. Pure.
import type { GroupPolicy, GroupPolicyHost } from '../../../groups/coordinator/groups/policy.ts'
import { movingTopicIdOf } from '../metadata/growths.ts'
import { AddedPartitions } from './added-partitions.ts'
import type { GroupGrowths, GrowthCalls, LookUpOffset } from './contract.ts'
import { CopySkips } from './copy-skips.ts'
import { CurrentMetadata } from './current-metadata.ts'
import { HeldAssignments } from './held-assignments.ts'
import { Holds } from './holds.ts'
import { StartOffsets } from './start-offsets.ts'

export function groupPolicy(host: GroupPolicyHost, growths: GroupGrowths, calls: GrowthCalls): GroupPolicy {
  const { turn, groups, commits, options, rebalance } = host
  const { topics } = options
  const lookUp: LookUpOffset = (query, onFound) =>
    turn.effects.call(turn.expectResult(onFound), (onResult) => calls.lookUpOffset(query, onResult))
  const starts = new StartOffsets(turn, groups, commits, options)
  const holds = new Holds({ turn, growths, starts, lookUp })
  const added = new AddedPartitions(turn, groups, topics, growths, starts)
  const parts = { turn, groups, topics, growths, holds, metadata: new CurrentMetadata(turn, calls) }
  const skips = new CopySkips({ ...parts, starts })
  const assignments = new HeldAssignments({ ...parts, rebalance })

  function watch(names: readonly string[]): void {
    assignments.watchReaders(names)
    skips.watch(names)
  }

  return {
    onLoaded() {
      added.onLoaded()
      watch(growths.extendedTopics())
    },
    onMetadata({ grownTopicIds, deletedTopicIds, hiddenConfigNames = [] }) {
      // Groups begin behind the copy in a compacted topic's children as soon as their parent's move allows it.
      const changed = [
        ...new Set([...grownTopicIds, ...hiddenConfigNames.flatMap((name) => movingTopicIdOf(name) ?? [])]),
      ]
      for (const topicId of deletedTopicIds) holds.onTopicDeleted(topicId)
      added.onMetadata(changed, deletedTopicIds)
      watch(changed.flatMap((topicId) => topics.nameOf(topicId) ?? []))
    },
    beforeCommit(group) {
      holds.endIfStopped(group)
      starts.beforeCommit(group)
    },
    startsIn: (...which) => starts.fetch(...which),
    adjustAssignments: (...given) => assignments.restrictAssignments(...given),
    adjustTargets: (...given) => assignments.restrictTargets(...given),
    hangsUpOn: (group, memberId) => assignments.takeRefresh(group, memberId),
  }
}
