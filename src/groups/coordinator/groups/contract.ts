// The events, effects and options of the group machine, beyond those in ../contract.ts.
import type { Caller } from '../../../base/model/caller.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Rebalance } from '../../../base/wire/generated/69-consumer-group-describe.ts'
import type { CoordinatorEffects, CoordinatorEvent, Marker, SharePartitionKey, Token } from '../contract.ts'
import type { CoordinatorMemory } from '../memory.ts'

/** A request names one group, except for ListGroups, which covers all groups of the machine. */
export type GroupEvent =
  | CoordinatorEvent
  | MarkerEvent
  /** A share coordinator has responded, or could not be reached in time. These results come in any order. */
  | { readonly type: 'share-state'; readonly ticket: number; readonly error: number }
  /** A `call` has its result. */
  | { readonly type: 'result'; readonly ticket: number; readonly result: number }

/** A Heartbeat gets this in place of an error if its connection is to be closed. It never reaches the wire. */
export const HANG_UP = -100

/** A transaction ends in the machine's partition. The response is the error of the marker's append. */
export interface MarkerEvent {
  readonly type: 'marker'
  readonly token: Token<number>
  readonly marker: ReceivedMarker
}

export interface ReceivedMarker extends Marker {
  /** The highest epoch that any transaction coordinator has had. The append validates the marker against it. */
  readonly coordinatorEpochMax: number
}

export interface GroupEffects extends CoordinatorEffects {
  /** Appends a marker. It shares its sequence of tickets with `append`, and `appended` follows. */
  appendMarker(ticket: number, marker: ReceivedMarker): void
  /** Creates or resets a share partition. `share-state` follows. */
  initializeShareState(ticket: number, key: SharePartitionKey, stateEpoch: number, startOffset: number): void
  /** `share-state` follows. */
  deleteShareState(ticket: number, key: SharePartitionKey): void
  /** Starts a call, such as a request to another broker. It reports once, and later. `result` follows. */
  call(ticket: number, start: (onResult: (result: number) => void) => void): void
}

/** The hash of no topics. A hash is 16 hexadecimal digits. */
export const EMPTY_HASH = '0000000000000000'

export interface TopicShape {
  readonly id: Uuid
  readonly partitionCount: number
}

/** Looks up topics in this thread's metadata image. */
export interface GroupTopics {
  idOf(name: string): Uuid | undefined
  nameOf(id: Uuid): string | undefined
  shapeOf(name: string): TopicShape | undefined
  /** The iteration may outlast changes of the metadata. */
  names(): Iterable<string>
  /** Hashes those of the topics that exist, as Apache Kafka does. A group's epoch rises when its hash changes. */
  hashOf(names: Iterable<string>): string
  mayDescribe(caller: Caller, name: string): boolean
}

/** A group's durable offset in one partition, and the pace at which it advances. */
export interface CommittedPosition {
  readonly group: string
  readonly topic: string
  readonly partition: number
  readonly committedOffset: number
  readonly recordsPerSecond: number
}

export interface GroupSize {
  readonly group: string
  readonly memberCount: number
}

/** Each member is the Kafka setting of the same name. */
export interface GroupSettings {
  readonly groupMinSessionTimeoutMs: number
  readonly groupMaxSessionTimeoutMs: number
  readonly groupInitialRebalanceDelayMs: number
  readonly groupMaxSize: number
  /** The partition takes no longer batch. It may change at any time. */
  readonly batchBytesMax: number
  readonly offsetMetadataMaxBytes: number
  readonly offsetsRetentionMs: number
  readonly offsetsRetentionCheckIntervalMs: number
  consumerGroup(groupId: string): ConsumerGroupSettings
  streamsGroup(groupId: string): StreamsGroupSettings
  shareGroup(groupId: string): ShareGroupSettings
}

export interface ModernGroupSettings {
  readonly sessionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly assignmentIntervalMs: number
  readonly maxSize: number
}

/** The settings `group.streams.*`, with the group's own configs applied. */
export interface StreamsGroupSettings extends ModernGroupSettings {
  readonly standbyReplicas: number
  /** `streams.rack.aware.assignment.tags` */
  readonly requiredTags: readonly string[]
  readonly taskOffsetIntervalMs: number
  readonly acceptableRecoveryLag: number
  readonly initialRebalanceDelayMs: number
}

/** The settings `group.share.*` for members, with the group's own configs applied. */
export interface ShareGroupSettings extends ModernGroupSettings {
  /** `group.share.initialize.retry.interval.ms` */
  readonly retryMsMax: number
}

/** The settings `group.consumer.*`, with the group's own configs applied. */
export interface ConsumerGroupSettings extends ModernGroupSettings {
  readonly regexRefreshMs: number
  /** The first is the default. */
  readonly assignors: readonly string[]
  readonly allowsUpgrade: boolean
  readonly allowsDowngrade: boolean
}

export interface GroupMachineOptions {
  readonly settings: GroupSettings
  readonly topics: GroupTopics
  /** The shard's machines share it: see modern/pace.ts. */
  readonly pace: { quickMs(usualMs: number, nowMs: number): number }
  readonly memory: CoordinatorMemory
  /** Returns a unique member id: the client id or instance id unless that is long, a dash, and a random suffix. */
  readonly newMemberId: (prefix: string) => string
  /** Logs an event for operators, such as a rebalance or an expired session. */
  readonly log?: (message: string) => void
  readonly onRebalanced?: (groupId: string, rebalance: Rebalance) => void
  /**
   * Asks a partition's leader for its log start offset. The result comes later, and is -1 if the leader does not tell.
   */
  readonly findLogStart: (topic: string, partition: number, onResult: (offset: number) => void) => void
  /** Returns the time that offsets expire by. The default is the wall clock, which may jump. */
  readonly trustedMs?: () => number
}
