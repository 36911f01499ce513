// What the controller's rules read, and what they come to. Pure.
import type { MetadataImage } from '../metadata/image.ts'
import type { Uuid } from '../model/uuid.ts'
import type { AnyMetadataRecord } from '../wire/metadata-record.ts'
import type { BrokerSessions } from './broker-sessions.ts'

export interface ControllerSettings {
  readonly partitionCountDefault: number
  readonly replicationFactorDefault: number
  readonly deleteTopicEnable: boolean
  /** More than this in one command are refused before any memory is taken for them. */
  readonly partitionsPerCommandMax: number
  /** 1 if the quorum knows its voters by their directories (KIP-853). Else, or left out: 0. */
  readonly kraftVersion?: number
  /** Null or left out: this node is the whole cluster. Nobody else registers, and nothing is ever due. */
  readonly cluster?: ClusterSettings | null
}

export interface ClusterSettings {
  readonly clusterId: string
  /** This controller's. */
  readonly nodeId: number
  /** The broker in this controller's process. Any other run of its node has ended. Left out: the node is no broker. */
  readonly incarnationId?: Uuid
  /** A broker that is silent for longer is fenced. */
  readonly sessionTimeoutMs: number
  /** How often leaderships go back to the preferred replicas; Infinity: never. */
  readonly balanceIntervalMs: number
  /** How often partitions without a leader are looked at, of topics that allow an unclean election. */
  readonly uncleanElectionIntervalMs: number
  /** For topics, unless the metadata has others. */
  readonly inSyncMinDefault: number
  readonly isUncleanElectionDefault: boolean
}

/** What a command reads to decide. It changes nothing but the sessions: its records do. */
export interface ControllerState {
  readonly image: MetadataImage
  readonly settings: ControllerSettings
  readonly sessions: BrokerSessions
  readonly nextOffset: number
  /** The existing topic whose name differs from this one at most in '.' and '_'. */
  collidingTopic(name: string): string | undefined
}

/**
 * The records of a command that changes many partitions, a part at a time. Each part is visible all at once. Between two parts this term
 * may end, so what is there by then must be right by itself, and the next controller must be able to finish it. A part is made when it is
 * asked for. Small parts are joined, so a part finds all before it in the image only after a `PAUSE`.
 */
export type Parts = Iterator<readonly AnyMetadataRecord[]>

/** A part has about so many records: the threads that decide and apply them have other work, too. */
export const PART_RECORDS = 500

/** A part without records. A long walk that changes little yields it, and the thread turns to its other work. */
export const PAUSE: readonly never[] = []

export interface Outcome<Answer> {
  /** Those of a list are visible all together or not at all. */
  readonly records: readonly AnyMetadataRecord[] | Parts
  /** It is complete when all parts are made. */
  readonly answer: Answer
  /** Told where the last record stands, if there are any, once all are made. */
  readonly onDecided?: (lastOffset: number) => void
}

/** An outcome whose records are there. */
export interface Decision<Answer> extends Pick<Outcome<Answer>, 'answer'> {
  readonly records: readonly AnyMetadataRecord[]
}
