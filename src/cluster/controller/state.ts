// Defines the state that the controller's rules read, and the outcome that they return. Pure.

import type { Uuid } from '../../base/model/uuid.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import type { ResourceConfigs } from '../metadata/configs.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { AnyState } from '../metadata/typed-state.ts'
import type { BrokerSessions } from './broker-sessions.ts'
import type { ApiError, BalanceHints, Registration } from './commands.ts'
import type { Judge } from './health/judge.ts'
import type { MetadataSizes } from './limits/metadata-sizes.ts'

export interface ControllerSettings {
  readonly partitionCountDefault: number
  /** It is null if the operator has set none. A topic then gets as many replicas as the brokers allow, up to three. */
  readonly replicationFactorDefault: number | null
  readonly deleteTopicEnable: boolean
  /** This node's file system would give one directory to topics whose names differ only in letter case. */
  readonly ignoresCase?: boolean
  /** This applies unless the metadata has a value for all brokers. */
  readonly protectsNewTopics?: boolean
  /** A command with more partitions is rejected before any memory is allocated for them. */
  readonly partitionsPerCommandMax: number
  /** If this is left out, the metadata may grow without a limit. */
  readonly limits?: MetadataLimits
  /** The level of kraft.version: 1 for a dynamic quorum (KIP-853), and otherwise 0 or left out. */
  readonly kraftVersion?: number
  /** Returns the quorum's present voters. If it is left out, every registered controller counts as one. */
  readonly voterIds?: () => readonly number[]
  /** On a lone node this is null or left out. No other broker registers there, and no timer is needed. */
  readonly cluster?: ClusterSettings | null
  /** The controller applies these beside its own rules, in their order. */
  readonly rules?: readonly FeatureRules[]
}

/** These limits apply to the whole cluster: see limits/room.ts. */
export interface MetadataLimits {
  readonly topicsMax: number
  readonly partitionsMax: number
  /** Each kind of config, the ACLs, the SCRAM users and the quotas may take this much. */
  readonly bytesMax: number
}

/** A feature of millrace takes part in the controller's own commands through these. All are pure. */
export interface FeatureRules {
  /** The feature keeps this state. A topic's deletion removes the entries that go with it. */
  readonly states?: readonly AnyState[]
  /** Returns what a controller that has just become active must decide, or null. */
  whenActive?(image: MetadataImage, newUuid: () => Uuid): Decider<null> | null
  /** Returns why the broker must not join the cluster, or null. */
  validateBroker?(image: MetadataImage, registration: Registration): ApiError | null
  /** Returns the leader epoch with which a new topic's partitions begin. */
  firstLeaderEpoch?(configs: ReadonlyMap<string, string | null>): number
  /** Returns why the topic's configs must not change, or null. `after` is valid by itself. */
  validateConfigs?(image: MetadataImage, topic: string, after: ResourceConfigs): ApiError | null
  /** Returns why nobody but this feature may change the topic's partitions or records, or null. */
  whyReadOnly?(image: MetadataImage, topic: string): string | null
  /** Returns why CreatePartitions must not add to the topic, or null. */
  validateAddition?(image: MetadataImage, topic: string): ApiError | null
  /** These records come before those of the partitions that CreatePartitions adds. */
  additionRecords?(
    image: MetadataImage,
    topicId: Uuid,
    addition: { from: number; to: number; atMs: number },
  ): AnyMetadataRecord[]
  /** Returns why the topic must not be deleted, or null. */
  validateDeletion?(image: MetadataImage, topic: string): ApiError | null
  /** These records go with the topic's deletion. */
  deletionRecords?(image: MetadataImage, topic: string): AnyMetadataRecord[]
  /** These records store the feature's travelling state, and come before those of any new partitions. */
  arrivalRecords?(image: MetadataImage, topic: ArrivingTopic): AnyMetadataRecord[] | ApiError
}

/** A topic is created or changed after the model of one in another cluster: see client/admin/travelling-state.ts. */
export interface ArrivingTopic {
  readonly topicId: Uuid
  readonly partitionCount: number
  /** It is null for a new topic. */
  readonly oldCount: number | null
  readonly wallMs: number
  /** Each member is the travelling state of one feature. One that does not change is missing. */
  readonly states: object
}

/** See health/enforcement.ts. */
export interface Pass {
  readonly atMs: number
  /** This is the text of what the pass has enforced, which is only compared. */
  readonly grounds: string
  /** A leadership waits for the broker's lease. */
  needsLease: boolean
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
  /** These defaults apply to a topic unless the metadata has other values. Null means that the file has none. */
  readonly inSyncMinDefault: number | null
  readonly isUncleanElectionDefault: boolean
}

/**
 * A rule reads this state. It changes the image only through its records.
 */
export interface ControllerState {
  readonly image: MetadataImage
  readonly settings: ControllerSettings
  readonly sessions: BrokerSessions
  readonly judge: Judge
  /** By broker, this is the last pass that has enforced its verdicts. */
  readonly passes: Map<number, Pass>
  readonly hints: BalanceHints
  /** See balance/missing-replicas.ts. */
  readonly missingReplicas: { mayBeDue: boolean }
  readonly sizes: Pick<MetadataSizes, 'current'>
  readonly nextOffset: number
  /** Returns the existing topic whose name differs from this one at most in '.' and '_'. */
  collidingTopic(name: string): string | undefined
  /** With `settings.ignoresCase`, returns the existing topic whose name differs from this one at most in case. */
  topicInAnyCase(name: string): string | undefined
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

/** A feature's command is a pure function like the controller's own, with its arguments bound. */
export type Decider<Result> = (state: ControllerState) => Outcome<Result>

/** Returns the first refusal by a feature, or null. */
export function refusalBy<Refusal>(
  { settings }: ControllerState,
  ask: (rules: FeatureRules) => Refusal | null | undefined,
): Refusal | null {
  for (const rules of settings.rules ?? []) {
    const refusal = ask(rules) ?? null
    if (refusal !== null) return refusal
  }
  return null
}

export function whyReadOnly(state: ControllerState, topic: string): string | null {
  return refusalBy(state, (rules) => rules.whyReadOnly?.(state.image, topic))
}
