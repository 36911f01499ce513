// Writes a transaction marker to a partition that this broker leads, on the shard that owns it.
//
// Owner: the shard. The result waits for replication, so the message to another shard takes no credit.

import type { Pieces } from '../../../base/memory/pieces.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../base/model/ids.ts'
import type {
  WriteTxnMarkersRequest,
  WriteTxnMarkersResponse,
} from '../../../base/wire/generated/27-write-txn-markers.ts'
import type { RecordBatchBuilder } from '../../../base/wire/record-batch-builder.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { markerBatch } from '../../../storage/log/producers/transaction-marker.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { MarkerRequest } from '../../api/define-api.ts'
import type { CoordinatorHost } from '../coordinators/coordinator.ts'
import type { GroupCoordinator } from '../coordinators/group-coordinator.ts'
import { WriteMarkerMessage, WriteMarkerResponseMessage } from '../cross-shard/messages/write-marker.ts'
import type { ShardCore } from '../shard-core.ts'
import { isFencingError } from './marker-requests.ts'

export interface MarkerWritesOptions
  extends Pick<ShardCore, 'shardIndex' | 'clock' | 'routes' | 'channels' | 'metadataVersion'> {
  builder: RecordBatchBuilder
  pieces: Pieces
  append: CoordinatorHost['appendInternal']
  /** Resolves once every acknowledged record of the log is fsynced. */
  sync: (log: PartitionLog) => Promise<void>
  /** Returns the partition's group coordinator, or undefined if it is not on this shard. */
  groupsOf: (route: PartitionRoute) => GroupCoordinator | undefined
  wake: () => void
}

export interface MarkerResult {
  readonly error: ErrorCode
  /** Whether the producer has an open transaction in the partition. */
  readonly isOpen: boolean
}

const NOT_HERE: MarkerResult = { error: ErrorCode.NotLeaderOrFollower, isOpen: false }

export class MarkerWrites {
  readonly #options: MarkerWritesOptions

  constructor(options: MarkerWritesOptions) {
    this.#options = options
  }

  /** Resolves once the marker is committed and fsynced on the leader, or rejected. Never rejects. */
  write(route: PartitionRoute, marker: MarkerRequest): Promise<MarkerResult> {
    const { shardIndex, channels, metadataVersion, wake } = this.#options
    // A partition with many transactions would otherwise never be quiet enough to change its shard.
    if (route.moved !== null) return route.moved.then(() => this.write(route, marker))
    if (route.shard === shardIndex) return this.#writeHere(route, marker)
    return new Promise((resolve) => {
      const request = Object.assign(new WriteMarkerMessage(), marker)
      request.ticket = channels.issueTicket(route.shard, {
        onResponse: (words, at) => {
          const { error, isOpen } = new WriteMarkerResponseMessage().read(words, at)
          resolve({ error: error as ErrorCode, isOpen })
        },
      })
      request.handle = route.handle
      request.metadataVersion = metadataVersion()
      channels.send(route.shard, request)
      wake()
    })
  }

  /**
   * Serves WriteTxnMarkers for this broker's coordinators. All markers are written at once, so that they share fsyncs.
   * A fencing error is dropped if the partition has no open transaction of the producer, because then it needs no
   * marker.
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
          const onWritten = ({ error, isOpen }: MarkerResult): void => {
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

  onShardRequest(thread: number, words: Int32Array, at: number): void {
    const { routes, channels, wake } = this.#options
    const request = new WriteMarkerMessage().read(words, at)
    const { ticket } = request
    this.#writeHere(routes.byHandle(request.handle), request).then((result) => {
      channels.send(thread, Object.assign(new WriteMarkerResponseMessage(), result, { ticket }))
      wake()
    })
  }

  /** A coordinator epoch is the leader epoch of the coordinator's partition. */
  get #coordinatorEpochMax(): number {
    let max = 0
    const partitions = this.#options.routes.topicByName(TRANSACTIONS_TOPIC)?.image.partitions ?? []
    for (const { leaderEpoch } of partitions) max = Math.max(max, leaderEpoch)
    return max
  }

  async #writeHere(route: PartitionRoute | undefined, marker: MarkerRequest): Promise<MarkerResult> {
    const log = this.#options.routes.logOf(route)
    if (route === undefined || log === null) return NOT_HERE
    const error = (await this.#append(route, marker)) || (await this.#sync(log))
    // A read-only log has no record of a local transaction, and its coordinator must not retry for ever.
    if (error === ErrorCode.PolicyViolation) return { error: ErrorCode.None, isOpen: false }
    return { error, isOpen: log.transactions?.isOpen(marker.producerId) === true }
  }

  /** The marker must be fsynced, because its coordinator then forgets the transaction and could not send it again. */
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
    const received = { ...marker, coordinatorEpochMax: this.#coordinatorEpochMax }
    // The group coordinator must apply the marker to the transaction's pending offsets.
    if (route.topic.image.name === OFFSETS_TOPIC) {
      return groupsOf(route)?.endTransaction(received) ?? Promise.resolve(ErrorCode.NotLeaderOrFollower)
    }
    const batch = markerBatch(builder, { ...marker, timestampMs: clock.wallMs() })
    const offset = pieces.put(batch)
    // Clients and Kafka's tools retry after this error.
    if (offset < 0) return Promise.resolve(ErrorCode.NotEnoughReplicas)
    return new Promise((resolve) => {
      const caller = { onAppended: (_row: number, error: number) => resolve(error as ErrorCode) }
      append(caller, 0, route, offset, batch.length, { marker: received })
    })
  }
}
