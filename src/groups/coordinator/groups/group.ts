// Every kind of group has this base. Committed offsets and the history belong to the group's id, and outlive a
// conversion to another kind.
import type { ErrorCode } from '../../../base/model/error-codes.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { type CoordinatorMemory, textBytes } from '../memory.ts'
import { RebalanceHistory } from './history.ts'
import { type CommittedOffset, GroupOffsets, type OffsetsIndex } from './offsets.ts'

/** The memory overhead of a group, without its id and the parts that are accounted for separately. */
export const GROUP_BYTES = 2048

/** All groups of a machine share this, so that a change of a topic need not visit each of them. */
export interface SharedTopics {
  /** It rises whenever topics are created, grow or are deleted. */
  version: number
  readonly offsets: OffsetsIndex
}

/** The part of a group that belongs to its id. */
export class GroupHome {
  readonly id: string
  readonly memory: CoordinatorMemory
  readonly offsets: GroupOffsets
  readonly history: RebalanceHistory
  readonly topics: SharedTopics

  constructor(id: string, memory: CoordinatorMemory, topics: SharedTopics) {
    this.id = id
    this.memory = memory
    this.topics = topics
    this.offsets = new GroupOffsets(id, memory, topics.offsets)
    this.history = new RebalanceHistory(memory)
    memory.add(GROUP_BYTES + textBytes(id))
  }
}

/** This is the sender of an OffsetCommit or a TxnOffsetCommit. */
export interface Committer {
  readonly memberId: string
  readonly instanceId: string | null
  /** The generation or the member epoch. It is negative for a consumer that assigns its own partitions. */
  readonly epoch: number
  readonly isTransactional: boolean
  readonly apiVersion: number
  /** Returns whether `test` holds for every partition of the request. */
  every(test: (topicId: Uuid, partition: number, name: string) => boolean): boolean
}

export abstract class Group {
  readonly home: GroupHome
  readonly id: string
  readonly offsets: GroupOffsets
  /** The account of the members, within that of the id. */
  readonly memory: CoordinatorMemory
  /** The group's type in ListGroups. */
  abstract readonly kind: 'classic' | 'consumer' | 'streams' | 'share'
  /** The state as ListGroups names it. Every kind has `Empty`. */
  abstract readonly state: string
  abstract readonly protocolType: string | null
  abstract readonly members: ReadonlyMap<string, unknown>

  constructor(home: GroupHome) {
    this.home = home
    this.id = home.id
    this.offsets = home.offsets
    this.memory = home.memory.part()
  }

  /** The generation, or the group epoch. */
  abstract get epoch(): number

  /** Whether the group has nothing in the log, so that it can be dropped without a tombstone. */
  abstract get isBlank(): boolean

  abstract validateCommit(committer: Committer): ErrorCode

  /** Validates the member that an OffsetFetch names. */
  abstract validateFetch(memberId: string | null, epoch: number): ErrorCode

  abstract validateOffsetDelete(): ErrorCode

  abstract isSubscribedTo(topic: string): boolean

  /**
   * Returns the time from which the retention of an unsubscribed topic's offset counts, or null while it must not
   * expire.
   */
  abstract retainedSinceMs(value: CommittedOffset): number | null
}
