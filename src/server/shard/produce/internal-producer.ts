// Produces the broker's own records to an ordinary topic, with acks=all, wherever the partition's leader is. Each call
// is one attempt.
//
// Owner: the shard. Another broker sees a Produce request of this broker's principal.

import type { Arena } from '../../../base/memory/arena.ts'
import { Pieces } from '../../../base/memory/pieces.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import {
  type ProduceRequest,
  ProduceResponse,
  produceApi,
  readProduceResponse,
  writeProduceRequest,
} from '../../../base/wire/generated/00-produce.ts'
import type { RecordBatchBuilder, RecordToAppend } from '../../../base/wire/record-batch-builder.ts'
import { produceRequest } from '../../../client/record-requests.ts'
import { partitionOf } from '../../../cluster/metadata/topics.ts'
import { NO_OWNER } from '../../../storage/log/producers/producer-shares.ts'
import type { PartitionRoute, TopicRoute } from '../../../storage/shard-storage/routes.ts'
import { errorOnWire } from '../../api/record-errors.ts'
import type { Brokers, RequestCodec } from '../inter-broker/broker-requests.ts'
import type { Produces } from './produces.ts'

const TIMEOUT_MS = 5000
const BY_NAME_VERSION = 11

/** The response is the error of the request's one partition. */
const codec: RequestCodec<ProduceRequest, number> = {
  ...produceApi,
  maxVersion: BY_NAME_VERSION,
  writeRequest: writeProduceRequest,
  readResponse(reader, version) {
    const { responses } = readProduceResponse(reader, version, new ProduceResponse())
    const hasRow = responses.count > 0 && responses.at(0).partitionResponses.count > 0
    return hasRow ? responses.at(0).partitionResponses.at(0).errorCode : ErrorCode.UnknownServerError
  },
}

export interface InternalProducerOptions {
  arena: Arena
  builder: RecordBatchBuilder
  produces: Pick<Produces, 'append'>
  brokerRequests: Brokers
  /** Schedules a tick. */
  wake: () => void
}

export class InternalProducer {
  readonly #options: InternalProducerOptions
  readonly #pieces: Pieces

  constructor(options: InternalProducerOptions) {
    this.#options = options
    this.#pieces = new Pieces(options.arena)
  }

  /**
   * Resolves to the partition's error, and never rejects. After a timeout the records may be in the log all the same.
   */
  async produce(topic: TopicRoute, partition: number, records: readonly RecordToAppend[]): Promise<number> {
    const { builder } = this.#options
    builder.begin()
    for (const record of records) builder.add(record)
    return this.send(topic, partition, builder.finish())
  }

  /** This is `produce` for a finished batch, whose bytes are copied at once. */
  async send(topic: TopicRoute, partition: number, batch: Uint8Array): Promise<number> {
    const { brokerRequests } = this.#options
    const leader = partitionOf(topic.image, partition)?.leader
    if (leader === undefined) return ErrorCode.UnknownTopicOrPartition
    if (brokerRequests.isLocal(leader)) return this.#append(topic.partitions[partition]!, batch)
    const request = produceRequest(topic.image.name, [[partition, batch.slice()]])
    request.timeoutMs = TIMEOUT_MS
    return (await brokerRequests.send(leader, codec, request)) ?? ErrorCode.LeaderNotAvailable
  }

  #append(route: PartitionRoute, batch: Uint8Array): number | Promise<number> {
    const { arena, produces, wake } = this.#options
    const offset = this.#pieces.put(batch)
    if (offset < 0) return ErrorCode.NotEnoughReplicas
    const block = arena.blockOf(offset)
    return new Promise((resolve) => {
      const onAppended = (_: number, error: number) => {
        arena.release(block)
        resolve(errorOnWire(error))
      }
      const request = { acks: -1, timeoutMs: TIMEOUT_MS, apiVersion: BY_NAME_VERSION, transactionalId: null }
      produces.append(
        { ...request, block, bodyOffset: 0, connectionId: 0, producerOwner: NO_OWNER, onAppended },
        0,
        route,
        offset,
        batch.length,
        null,
      )
      wake()
    })
  }
}
