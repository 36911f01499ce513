// Defines what a feature can change in the logs of a topic. An ordinary topic has no policy, and its logs are Kafka's.
//
// Owner: the shard. A policy stands for one state of its topic, and `LogManager.reconfigure` replaces it. A
// feature may also add one to the `policies` of a single log, which then lasts until that call. `Log` is
// `PartitionLog`, which imports this file.
import type { TopicSettings } from '../../base/config/topic-configs.ts'
import type { KeyDrop } from './key-drop.ts'
import type { ProducerState } from './producers/producer-state.ts'

export interface LogPolicy<Log> {
  /** These replace the settings that the topic's configs give. */
  readonly settings?: Partial<TopicSettings>

  // A leader asks these two about each batch, so they must not allocate for one that they let pass. They return None,
  // an error code, a `refusal` of server/api/record-errors.ts, or POSTPONED.

  /** This comes before anything is remembered of the batch, and again whenever it returns from another thread. */
  admit?(log: Log, batch: OfferedBatch): number
  /**
   * This comes when the records and the sequence are valid, so the retry of a stored batch does not get here. After it,
   * only another policy, or the offset that the batch expects, can keep the batch out.
   */
  accept?(log: Log, batch: OfferedBatch): number
  /** The leader has appended the batch, which now ends the log. */
  onAppended?(log: Log, batch: OfferedBatch): void

  /** A batch that has its offsets from another log is about to be appended. */
  beforeCopy?(log: Log, baseOffset: number): void
  /** The records from `offset` on are gone. It is 0 if all are. */
  onTruncated?(log: Log, offset: number): void
  /** The log's files are about to be closed cleanly, and any other broker may open them next. */
  beforeShutdown?(log: Log): void
  /** A truncation below the high watermark is intended, and so is no damage. */
  readonly truncatesCommitted?: boolean
  /** Records that the log loses come again with the same offsets, so it must not skip those. */
  readonly refillsLostEnd?: boolean
  /** The leader's log may begin anew at an earlier offset than before. */
  readonly mayStartEarlier?: boolean

  /** DeleteRecords is refused. */
  readonly forbidsDeletion?: boolean
  /** Returns the offset before which retention deletes whatever no group holds, or 0. */
  expiredBefore?(log: Log): number
  /** Returns the keys that the cleaner is to drop now, or null. */
  keyDrop?(log: Log): KeyDrop | null

  /** Returns whether no coordinator of this cluster knows the producer under that id. Nobody is told of it then. */
  hidesProducer?(producerId: number): boolean
  /** Returns the producers that `forgetProducers` has set aside, so that their retries are recognised. */
  formerProducers?(log: Log): ProducerState | null

  /** A consumer fetches from this offset. */
  onFetch?(log: Log, fetchOffset: number): void
  /** Corrects the response to a consumer's OffsetForLeaderEpoch. */
  epochEndForConsumer?(log: Log, found: EndOfEpoch): EndOfEpoch
}

export interface EndOfEpoch {
  readonly leaderEpoch: number
  readonly endOffset: number
}

export const NO_POLICIES: readonly never[] = []

/** A batch that is about to be appended. The object is reused, so it is valid only during the call. */
export interface OfferedBatch {
  readonly recordCount: number
  /** The number of its bytes. */
  readonly length: number
  /** It is negative for a producer without idempotence. */
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly minTimestamp: number
  readonly maxTimestamp: number
  readonly acks: number
  /** It is 0 unless a client has sent the batch. */
  readonly connectionId: number
  /** The version of the Produce request. */
  readonly apiVersion: number
  /** A coordinator has made the batch. */
  readonly isInternal: boolean
  readonly isMarker: boolean
  /** The batch expects an offset, or has a condition for a feature to judge. */
  readonly isConditional: boolean
  /** The `keyHashId` that the topic had when the keys were hashed. Only `accept` can rely on the keys. */
  readonly keyHashId: number
  /** Returns whether that hash places every key in `partition`, of a topic with that many. */
  hasKeysOnlyOf(partition: number, partitionCount: number): boolean
  /** Returns a new view of the whole batch, whose records may be compressed. */
  bytes(): Uint8Array
  /** Takes the batch out of the append path. The caller must return POSTPONED. */
  postpone(): PostponedBatch
}

/** Its producer waits, and its memory is held, until one call of `resume` or `finish`. Neither may come in a policy. */
export interface PostponedBatch {
  readonly bytes: Uint8Array
  /** The timeout of the Produce request. */
  readonly timeoutMs: number
  /** Offers the batch again, at once. */
  resume(): void
  /** Responds with the error, or with None and a negative offset. The log does not get the batch. */
  finish(error: number): void
}
