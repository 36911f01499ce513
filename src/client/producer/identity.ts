// The producer id and epochs that a sender's partitions use.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { initProducerId } from '../apis.ts'
import { type Client, throwIfError } from '../client.ts'
import type { Router } from '../routing/router.ts'
import type { Producer } from './partition-queue.ts'
import type { PartitionWriter } from './partition-writer.ts'

const EPOCH_MAX = 32_766
export const NO_PRODUCER: Producer = { producerId: -1, producerEpoch: -1 }

export interface Identity {
  readonly transactionalId: string | null
  isReady(writer: PartitionWriter): boolean
  /** Makes one attempt to get the partitions ready. Only one call is in flight. */
  prepare(writers: readonly PartitionWriter[]): Promise<void>
}

/** Without transactions a producer raises its epoch by itself, and each partition may have another (KIP-360). */
export class IdempotentIdentity implements Identity {
  readonly transactionalId = null
  readonly #router: Router
  readonly #begun = new WeakSet<PartitionWriter>()
  #producer: Producer | null = null
  #turn = 0

  constructor(router: Router) {
    this.#router = router
  }

  isReady({ queue }: PartitionWriter): boolean {
    return queue.producer !== null
  }

  async prepare(writers: readonly PartitionWriter[]): Promise<void> {
    const needsId = writers.some(({ queue }) => queue.needsId)
    if (needsId || this.#producer === null || this.#producer.producerEpoch === EPOCH_MAX)
      this.#producer = await this.#router.atAny(this.#turn++, (broker) => initProducer(broker))
    else if (writers.some((writer) => this.#begun.has(writer)))
      this.#producer = { ...this.#producer, producerEpoch: this.#producer.producerEpoch + 1 }
    for (const writer of writers) {
      writer.queue.producer = this.#producer
      writer.queue.mayChangeId = true
      writer.queue.needsId = false
      this.#begun.add(writer)
    }
  }
}

/**
 * With a transactional id it goes to the coordinator. It fences the id's producer, or with `current` only raises its
 * own epoch.
 */
export async function initProducer(
  broker: Client,
  transactionalId: string | null = null,
  transactionTimeoutMs = 0,
  enable2Pc = false,
  current = NO_PRODUCER,
): Promise<Producer> {
  const request = { transactionalId, transactionTimeoutMs, enable2Pc, keepPreparedTxn: false, ...current }
  const { errorCode, producerId, producerEpoch } = await broker.request(initProducerId, request)
  throwIfError(errorCode, reasonOf(errorCode, transactionalId))
  return { producerId, producerEpoch }
}

/** The response has no message, and these codes point away from their causes. */
function reasonOf(errorCode: number, transactionalId: string | null): string | null {
  if (transactionalId !== null) return null
  if (errorCode === ErrorCode.ClusterAuthorizationFailed) return 'the user may write to no topic'
  return errorCode === ErrorCode.CoordinatorLoadInProgress ? 'the broker may have lost its controllers' : null
}
