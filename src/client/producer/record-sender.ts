// Chooses the partition of each record, and has it written there. Partitions are written independently: one that waits for a leader
// holds up the others only when the memory for unwritten records is full.
import { randomInt } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { ErrorCode } from '../../model/error-codes.ts'
import { initProducerId } from '../apis.ts'
import { type Client, RefusedError, throwIfError } from '../client.ts'
import { partitionOfKey } from '../partitioner.ts'
import { NO_LEADER } from '../routing/metadata.ts'
import { Failures } from '../routing/retries.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'
import { type OutgoingRecord, PartitionWriter, type Producer } from './partition-writer.ts'

const UNWRITTEN_BYTES_MAX = 16 << 20

export class RecordSender {
  readonly #leaders: TopicLeaders
  readonly #producer: Producer
  /** It is aborted with the first failure that is not retried. */
  readonly #failing: AbortController
  /** By partition. */
  readonly #writers = new Map<number, PartitionWriter>()
  /** Records without a key go to one partition until the next `send`. */
  #sticky: number | null = null
  /** The first turn is random, so that many short runs spread their records too. */
  #turn: number
  #onProgress: () => void = () => undefined

  static async start(leaders: TopicLeaders, failing: AbortController, codec: number): Promise<RecordSender> {
    let turn = 0
    const producer = await new Failures('a producer id', leaders.router.notify).retry(failing.signal, () =>
      leaders.router.atAny(turn++, (broker) => initProducer(broker)),
    )
    return new RecordSender(leaders, { ...producer, codec }, failing)
  }

  private constructor(leaders: TopicLeaders, producer: Producer, failing: AbortController) {
    this.#leaders = leaders
    this.#producer = producer
    this.#failing = failing
    // Every partition may wait for a retry at once.
    setMaxListeners(0, failing.signal)
    this.#turn = randomInt(leaders.partitionCount)
  }

  get writtenCount(): number {
    return this.#sum(({ writtenCount }) => writtenCount)
  }

  /** These records were sent, and no response says whether they are written. */
  get uncertainCount(): number {
    return this.#sum(({ uncertainCount }) => uncertainCount)
  }

  add(record: OutgoingRecord): void {
    const partition = this.#partitionOf(record)
    let writer = this.#writers.get(partition)
    if (writer === undefined) {
      writer = new PartitionWriter(this.#leaders, partition, this.#producer, this.#failing, () => this.#onProgress())
      this.#writers.set(partition, writer)
    }
    writer.add(record)
  }

  /** Sends the records that were added, and resolves when more may come. */
  send(): Promise<void> {
    return this.#sendUntil(() => this.#sum(({ unwrittenBytes }) => unwrittenBytes) <= UNWRITTEN_BYTES_MAX)
  }

  /** Resolves when every record is written. Before it rejects, the batches in flight get their responses, so the counts are final. */
  async end(): Promise<void> {
    await this.#sendUntil(() => false)
    this.#failing.signal.throwIfAborted()
  }

  /** It also resolves when no writer has anything left to do. */
  async #sendUntil(isEnough: () => boolean): Promise<void> {
    this.#sticky = null
    for (const writer of this.#writers.values()) writer.start()
    while (!isEnough() && this.#sum(({ isBusy }) => Number(isBusy)) > 0) {
      await new Promise<void>((resolve) => {
        this.#onProgress = resolve
      })
    }
  }

  #partitionOf({ key, partition }: OutgoingRecord): number {
    const { topic, partitionCount } = this.#leaders
    if (partition === null && key !== null) return partitionOfKey(key, partitionCount)
    if (partition === null) {
      this.#sticky ??= this.#leastLoaded()
      return this.#sticky
    }
    if (partition < partitionCount) return partition
    throw new RefusedError(ErrorCode.UnknownTopicOrPartition, `${topic} has no partition ${partition}`)
  }

  /** Chooses among the partitions that have a leader, if any has. Equals take turns. */
  #leastLoaded(): number {
    const { partitionCount } = this.#leaders
    const loadOf = (partition: number) =>
      this.#leaders.leadershipOf(partition).leaderId === NO_LEADER
        ? Number.POSITIVE_INFINITY
        : (this.#writers.get(partition)?.unwrittenBytes ?? 0)
    let best = this.#turn % partitionCount
    for (let i = 1; i < partitionCount && loadOf(best) > 0; i++) {
      const partition = (this.#turn + i) % partitionCount
      if (loadOf(partition) < loadOf(best)) best = partition
    }
    this.#turn = best + 1
    return best
  }

  #sum(amountOf: (writer: PartitionWriter) => number): number {
    let sum = 0
    for (const writer of this.#writers.values()) sum += amountOf(writer)
    return sum
  }
}

/** With a transactional id it goes to the coordinator, and fences the producer that has the id. */
export async function initProducer(
  broker: Client,
  transactionalId: string | null = null,
  transactionTimeoutMs = 0,
  enable2Pc = false,
) {
  const { errorCode, producerId, producerEpoch } = await broker.request(initProducerId, {
    ...{ transactionalId, transactionTimeoutMs, enable2Pc },
    ...{ producerId: -1, producerEpoch: -1, keepPreparedTxn: false },
  })
  throwIfError(errorCode)
  return { producerId, producerEpoch }
}
