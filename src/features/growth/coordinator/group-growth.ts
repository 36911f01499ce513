// Assembles the parts of a group machine that deal with topics that have more partitions than before. Pure.
import type { MetadataEvent } from '../../../groups/coordinator/contract.ts'
import type { GroupEffects, GroupMachineOptions } from '../../../groups/coordinator/groups/contract.ts'
import type { Groups } from '../../../groups/coordinator/groups/groups.ts'
import type { OffsetCommits } from '../../../groups/coordinator/groups/offset-commits.ts'
import type { Turn } from '../../../groups/coordinator/turn.ts'
import { AddedPartitions } from './added-partitions.ts'
import type { GroupGrowths, LookUpOffset } from './contract.ts'
import { CopySkips } from './copy-skips.ts'
import { CurrentMetadata } from './current-metadata.ts'
import { HeldAssignments, type HeldAssignmentsParts } from './held-assignments.ts'
import { Holds } from './holds.ts'
import { StartOffsets } from './start-offsets.ts'

const NO_GROWTHS: GroupGrowths = {
  extendedTopics: () => [],
  hasGrown: () => false,
  growthOf: () => null,
  releasedUpTo: () => 0,
  additionsOf: () => [],
  leaderEpochOf: () => -1,
  leaderOf: () => -1,
}

export interface GroupGrowthParts extends Pick<HeldAssignmentsParts, 'rebalance'> {
  readonly turn: Turn<GroupEffects>
  readonly groups: Groups
  readonly commits: OffsetCommits
  readonly options: GroupMachineOptions
}

export class GroupGrowth {
  readonly starts: StartOffsets
  readonly added: AddedPartitions
  readonly assignments: HeldAssignments
  readonly #options: GroupMachineOptions
  readonly #growths: GroupGrowths
  readonly #holds: Holds
  readonly #skips: CopySkips

  constructor({ turn, groups, commits, options, rebalance }: GroupGrowthParts) {
    const { topics, growths = NO_GROWTHS } = options
    const lookUp: LookUpOffset = (query, onFound) => turn.effects.lookUpOffset(turn.expectResult(onFound), query)
    this.#options = options
    this.#growths = growths
    this.starts = new StartOffsets(turn, groups, commits, options)
    this.#holds = new Holds({ turn, growths, starts: this.starts, lookUp })
    this.added = new AddedPartitions(turn, groups, topics, growths, this.starts)
    const parts = { turn, groups, topics, growths, holds: this.#holds, metadata: new CurrentMetadata(turn) }
    this.#skips = new CopySkips({ ...parts, starts: this.starts })
    this.assignments = new HeldAssignments({ ...parts, rebalance })
  }

  onLoaded(): void {
    this.added.onLoaded()
    this.#watch(this.#growths.extendedTopics())
  }

  onMetadata({ grownTopicIds, deletedTopicIds }: MetadataEvent): void {
    for (const topicId of deletedTopicIds) this.#holds.onTopicDeleted(topicId)
    this.added.onMetadata(grownTopicIds, deletedTopicIds)
    this.#watch(grownTopicIds.flatMap((topicId) => this.#options.topics.nameOf(topicId) ?? []))
  }

  #watch(topics: readonly string[]): void {
    this.assignments.watchReaders(topics)
    this.#skips.watch(topics)
  }
}
