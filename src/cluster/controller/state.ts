// Defines the state that the controller's rules read, and the outcome that they return. Pure.

import type { Uuid } from '../../base/model/uuid.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { BrokerSessions } from './broker-sessions.ts'
import type { BalanceHints } from './commands.ts'

export interface ControllerSettings {
  readonly partitionCountDefault: number
  readonly replicationFactorDefault: number
  readonly deleteTopicEnable: boolean
  /** This applies unless the metadata has a value for all brokers. */
  readonly protectsNewTopics?: boolean
  /** A command with more partitions is rejected before any memory is allocated for them. */
  readonly partitionsPerCommandMax: number
  /** The level of kraft.version: 1 for a dynamic quorum (KIP-853), and otherwise 0 or left out. */
  readonly kraftVersion?: number
  /** Returns the quorum's present voters. If it is left out, every registered controller counts as one. */
  readonly voterIds?: () => readonly number[]
  /** On a lone node this is null or left out. No other broker registers there, and no timer is needed. */
  readonly cluster?: ClusterSettings | null
}

export interface ClusterSettings {
  readonly clusterId: string
  /** The id of this controller. */
  readonly nodeId: number
  /**
   * The incarnation of the broker in this controller's process, if there is one. Any other run of this node has ended.
   */
  readonly incarnationId?: Uuid
  /** A cluster that begins under this controller balances itself by default. */
  readonly hasBalancer?: boolean
  /** A broker that sends no heartbeat for this long is fenced. */
  readonly sessionTimeoutMs: number
  /** The interval between preferred leader elections; Infinity if they are disabled. */
  readonly balanceIntervalMs: number
  /** The interval between unclean elections for leaderless partitions, in topics that allow them. */
  readonly uncleanElectionIntervalMs: number
  /** These defaults apply to a topic unless the metadata has other values. */
  readonly inSyncMinDefault: number
  readonly isUncleanElectionDefault: boolean
}

/**
 * A rule reads this state. It changes only the sessions and the hints directly; all else changes through its records.
 */
export interface ControllerState {
  readonly image: MetadataImage
  readonly settings: ControllerSettings
  readonly sessions: BrokerSessions
  readonly hints: BalanceHints
  readonly nextOffset: number
  /** Returns the existing topic whose name differs from this one at most in '.' and '_'. */
  collidingTopic(name: string): string | undefined
}

/**
 * The records of a command that changes many partitions, a part at a time. Each part becomes visible at once. The
 * controller may fail over between two parts, so each prefix must be valid by itself, and the next controller must be
 * able to finish the work. Parts are made lazily. Small parts are joined, so a part finds its predecessors in the image
 * only after a `PAUSE`.
 */
export type Parts = Iterator<readonly AnyMetadataRecord[]>

/** A part has about this many records, because the threads that decide and apply them have other work too. */
export const PART_RECORDS = 500

/** A long scan that changes little yields this empty part, so that the thread can turn to its other work. */
export const PAUSE: readonly never[] = []

export interface Outcome<Result> {
  /** The records of an array become visible together or not at all. */
  readonly records: readonly AnyMetadataRecord[] | Parts
  /** The result is complete once all parts are made. */
  readonly result: Result
  /** This is called with the offset of the last record, once all records are made. */
  readonly onDecided?: (lastOffset: number) => void
}

/** An outcome whose records have been made. */
export interface Decision<Result> extends Pick<Outcome<Result>, 'result'> {
  readonly records: readonly AnyMetadataRecord[]
}
