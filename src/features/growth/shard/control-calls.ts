// Defines what growth's part on the control thread and its part on a shard call on each other.

import type { Uuid } from '../../../base/model/uuid.ts'
import type { CutReport, RefusedProducer, SteadyParent, TopicUser } from '../model/growth.ts'

import type { MoveReport } from '../model/key-moves.ts'

export interface GrowthControlCalls {
  /** Joins the results of all shards. */
  steadyParents(topicId: Uuid): Promise<SteadyParent[]>
  /** These two have the controller store reports, in one attempt, and never reject. */
  reportCuts(reports: readonly CutReport[]): Promise<void>
  reportMoves(reports: readonly MoveReport[]): Promise<void>
}

export interface GrowthShardCalls {
  /** Resolves to the clients of this shard that use the topic in the next second. */
  topicUsers(topic: string): Promise<TopicUser[]>
  refusedProducers(): RefusedProducer[]
  /** Returns whether any batch waits in a child. */
  hasNewcomers(): boolean
  steadyParents(topicId: Uuid): SteadyParent[]
}
