// Defines what growth's part on the control thread and its part on a shard call on each other.

import type { CutReport, RefusedProducer, TopicUser } from '../model/growth.ts'
import type { MoveReport } from '../model/key-moves.ts'

/** Each has the controller store reports, in one attempt, and never rejects. */
export interface GrowthControlCalls {
  reportCuts(reports: readonly CutReport[]): Promise<void>
  reportMoves(reports: readonly MoveReport[]): Promise<void>
}

export interface GrowthShardCalls {
  /** Resolves to the clients of this shard that use the topic in the next second. */
  topicUsers(topic: string): Promise<TopicUser[]>
  refusedProducers(): RefusedProducer[]
}
