// Ends transactions in partitions: writes the marker into the partition's log, on the shard that owns it. Asked by promise.
//
// Owner: the shard. The answer waits for the commit, so between shards a question holds no credit.

import type { MarkerRequest } from '../../api/define-api.ts'
import type { Clock } from '../../lib/env.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { markerBatch } from '../../log/producers/transaction-marker.ts'
import type { Pieces } from '../../memory/pieces.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../model/ids.ts'
import type { PartitionRoute, Routes } from '../../storage/routes.ts'
import type { WriteTxnMarkersRequest, WriteTxnMarkersResponse } from '../../wire/generated/27-write-txn-markers.ts'
import type { RecordBatchBuilder } from '../../wire/record-batch-builder.ts'
import type { CoordinatorHost } from '../coordinators/coordinator.ts'
import type { GroupCoordinator } from '../coordinators/group-coordinator.ts'
import { WriteMarkerAnswer, WriteMarkerMessage } from '../cross-shard/messages/write-marker.ts'
import type { ShardChannels } from '../cross-shard/shard-channels.ts'
import { isFencingError } from './marker-requests.ts'

export interface MarkerWritesOptions {
  shardIndex: number
  routes: Routes
  clock: Clock
  builder: RecordBatchBuilder
  pieces: Pieces
  append: CoordinatorHost['appendOwn']
  /** Resolves when all that was acknowledged of the log survives a power cut. */
  sync: (log: PartitionLog) => Promise<void>
  /** The coordinator of groups that has the partition; undefined if it is not here. */
  groupsOf: (route: PartitionRoute) => GroupCoordinator | undefined
  peers: ShardChannels
  metadataVersion: () => number
  wake: () => void
}

/** What became of a marker. */
export interface MarkerAnswer {
  readonly error: ErrorCode
  /** The producer has an open transaction in the partition. */
  readonly isOpen: boolean
}

const NOT_HERE: MarkerAnswer = { error: ErrorCode.NotLeaderOrFollower, isOpen: false }

export class MarkerWrites {
  readonly #options: MarkerWritesOptions

  constructor(options: MarkerWritesOptions) {
    this.#options = options
  }

  /** Resolves when the marker is committed and on the leader's disk, or refused. Never rejects. */
  write(route: PartitionRoute, marker: MarkerRequest): Promise<MarkerAnswer> {
    const { shardIndex, peers, metadataVersion, wake } = this.#options
    if (route.shard === shardIndex) return this.#writeHere(route, marker)
    return new Promise((resolve) => {
      const request = Object.assign(new WriteMarkerMessage(), marker)
      request.ticket = peers.issueTicket({
        onAnswer: (words, at) => {
          const { error, isOpen } = new WriteMarkerAnswer().read(words, at)
          resolve({ error: error as ErrorCode, isOpen })
        },
      })
      request.handle = route.handle
      request.metadataVersion = metadataVersion()
      peers.tell(route.shard, request)
      wake()
    })
  }

  /**
   * Serves WriteTxnMarkers for this broker's coordinators. All markers are written at once, so that they share fsyncs. A fencing error is
   * dropped if the partition has no open transaction of the producer, because then it needs no marker.
   */
  async writeAll({ markers }: WriteTxnMarkersRequest): Promise<WriteTxnMarkersResponse> {
    const writes: Promise<void>[] = []
    const results = markers.map(({ topics, transactionResult: isCommit, ...fields }) => ({
      producerId: fields.producerId,
      topics: topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.map((partitionIndex) => {
          const result = { partitionIndex, errorCode: ErrorCode.NotLeaderOrFollower as ErrorCode }
          const route = this.#options.routes.topicByName(name)?.partitions[partitionIndex]
          const onWritten = ({ error, isOpen }: MarkerAnswer): void => {
            result.errorCode = isFencingError(error) && !isOpen ? ErrorCode.None : error
          }
          if (route !== undefined) writes.push(this.write(route, { ...fields, isCommit }).then(onWritten))
          return result
        }),
      })),
    }))
    await Promise.all(writes)
    return { markers: results }
  }

  onPeerRequest(thread: number, words: Int32Array, at: number): void {
    const { routes, peers, wake } = this.#options
    const request = new WriteMarkerMessage().read(words, at)
    const { ticket } = request
    this.#writeHere(routes.byHandle(request.handle), request).then((answer) => {
      peers.tell(thread, Object.assign(new WriteMarkerAnswer(), answer, { ticket }))
      wake()
    })
  }

  /** A coordinator's epoch is that of the leader of its partition. */
  get #coordinatorEpochMax(): number {
    let max = 0
    const partitions = this.#options.routes.topicByName(TRANSACTIONS_TOPIC)?.image.partitions ?? []
    for (const { leaderEpoch } of partitions) max = Math.max(max, leaderEpoch)
    return max
  }

  async #writeHere(route: PartitionRoute | undefined, marker: MarkerRequest): Promise<MarkerAnswer> {
    const log = this.#options.routes.logOf(route)
    if (route === undefined || log === null) return NOT_HERE
    const error = (await this.#append(route, marker)) || (await this.#sync(log))
    return { error, isOpen: log.transactions?.isOpen(marker.producerId) === true }
  }

  /** Its coordinator forgets the transaction, and could not write the marker again. */
  async #sync(log: PartitionLog): Promise<ErrorCode> {
    try {
      await this.#options.sync(log)
      return ErrorCode.None
    } catch {
      return ErrorCode.NotLeaderOrFollower
    }
  }

  #append(route: PartitionRoute, marker: MarkerRequest): Promise<ErrorCode> {
    const { clock, builder, pieces, append, groupsOf } = this.#options
    const asked = { ...marker, coordinatorEpochMax: this.#coordinatorEpochMax }
    // Offsets that were committed in the transaction are known there, and not only in the log.
    if (route.topic.image.name === OFFSETS_TOPIC) {
      return groupsOf(route)?.endTransaction(asked) ?? Promise.resolve(ErrorCode.NotLeaderOrFollower)
    }
    const batch = markerBatch(builder, { ...marker, timestampMs: clock.wallMs() })
    const offset = pieces.put(batch)
    // Clients, and Kafka's tools, take it for a reason to ask again.
    if (offset < 0) return Promise.resolve(ErrorCode.NotEnoughReplicas)
    return new Promise((resolve) => {
      const caller = { onAppended: (_row: number, error: number) => resolve(error as ErrorCode) }
      append(caller, 0, route, offset, batch.length, { marker: asked })
    })
  }
}
