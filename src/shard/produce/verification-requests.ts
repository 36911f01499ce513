// Asks the coordinators of transactions about partitions, for the leaders of these partitions. What is asked at once of one
// broker is one AddPartitionsToTxn.
//
// Owner: the shard of the partition.
import type { MetadataImage } from '../../metadata/image.ts'
import { coordinatorPartition } from '../../model/coordinator-partition.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { NO_BROKER, TRANSACTIONS_TOPIC } from '../../model/ids.ts'
import {
  type AddPartitionsToTxnResponse,
  type AddPartitionsToTxnTransaction,
  addPartitionsToTxnCodec,
} from '../../wire/generated/24-add-partitions-to-txn.ts'
import { type Brokers, inVersion } from '../inter-broker/broker-requests.ts'

/** Brokers speak it to each other: its errors are for clients of transactions of version 2. */
const codec = inVersion(addPartitionsToTxnCodec, 5)

/** A partition of a producer's transaction. */
export interface PartitionQuestion {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly topic: string
  readonly partition: number
  /** Adds nothing, and only asks whether the partition was added. */
  readonly isVerifyOnly: boolean
}

export interface VerificationRequestsOptions {
  readonly image: MetadataImage
  readonly brokerRequests: Brokers
}

/** The questions about one transaction that are asked together. */
interface Asked extends AddPartitionsToTxnTransaction {
  readonly answers: { readonly question: PartitionQuestion; readonly resolve: (error: ErrorCode) => void }[]
}

export class VerificationRequests {
  readonly #options: VerificationRequestsOptions
  /** By transaction, until all that comes at once is there. */
  #gathered = new Map<string, Asked>()

  constructor(options: VerificationRequestsOptions) {
    this.#options = options
  }

  /** Has the partition added to the open transaction, or verified. Resolves to the coordinator's error. Never rejects. */
  addPartition(question: PartitionQuestion): Promise<ErrorCode> {
    return new Promise((resolve) => {
      if (this.#gathered.size === 0) queueMicrotask(() => this.#ask())
      const asked = this.#gather(question)
      const topic = asked.topics.find(({ name }) => name === question.topic)
      if (topic === undefined) asked.topics.push({ name: question.topic, partitions: [question.partition] })
      else if (!topic.partitions.includes(question.partition)) topic.partitions.push(question.partition)
      asked.answers.push({ question, resolve })
    })
  }

  #gather({ transactionalId, producerId, producerEpoch, isVerifyOnly }: PartitionQuestion): Asked {
    const key = `${producerId} ${producerEpoch} ${isVerifyOnly} ${transactionalId}`
    let asked = this.#gathered.get(key)
    if (asked === undefined) {
      asked = { transactionalId, producerId, producerEpoch, verifyOnly: isVerifyOnly, topics: [], answers: [] }
      this.#gathered.set(key, asked)
    }
    return asked
  }

  #ask(): void {
    const { image, brokerRequests } = this.#options
    const partitions = image.topics.byName(TRANSACTIONS_TOPIC)?.partitions ?? []
    /** A request to another broker names each id once, since the answer names only the id. */
    const requests: { leader: number; byId: Map<string, Asked> }[] = []
    for (const asked of this.#gathered.values()) {
      const { transactionalId: id } = asked
      const leader = partitions[coordinatorPartition(id, partitions.length)]?.leader ?? NO_BROKER
      if (leader === NO_BROKER) {
        settle(asked, null)
        continue
      }
      const isBatched = !brokerRequests.isLocal(leader)
      const request = isBatched ? requests.find((each) => each.leader === leader && !each.byId.has(id)) : undefined
      if (request === undefined) requests.push({ leader, byId: new Map([[id, asked]]) })
      else request.byId.set(id, asked)
    }
    this.#gathered = new Map()
    for (const { leader, byId } of requests) this.#send(leader, byId)
  }

  async #send(leader: number, byId: ReadonlyMap<string, Asked>): Promise<void> {
    const response = await this.#options.brokerRequests.send(leader, codec, {
      transactions: [...byId.values()],
      v3AndBelowTransactionalId: '',
      v3AndBelowProducerId: -1,
      v3AndBelowProducerEpoch: -1,
      v3AndBelowTopics: [],
    })
    for (const asked of byId.values()) settle(asked, response)
  }
}

function settle(asked: Asked, response: AddPartitionsToTxnResponse | null): void {
  const topics = response?.resultsByTransaction.find((each) => each.transactionalId === asked.transactionalId)
  for (const { question, resolve } of asked.answers) {
    const results = topics?.topicResults.find(({ name }) => name === question.topic)?.resultsByPartition
    const result = results?.find(({ partitionIndex }) => partitionIndex === question.partition)
    resolve((result?.partitionErrorCode ?? (response?.errorCode || ErrorCode.CoordinatorNotAvailable)) as ErrorCode)
  }
}
