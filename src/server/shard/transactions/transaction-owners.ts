// Looks up the open transactions of producer ids in the whole cluster. A partition knows only producer ids, and only
// the coordinators know transactional ids.
//
// Owner: the shard of the partitions.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { TRANSACTIONS_TOPIC } from '../../../base/model/ids.ts'
import { OPEN_TRANSACTION_STATES } from '../../../base/model/protocol-values.ts'
import { ZERO_UUID } from '../../../base/model/uuid.ts'
import { metadataCodec } from '../../../base/wire/generated/03-metadata.ts'
import {
  describeTransactionsCodec,
  type TransactionState,
} from '../../../base/wire/generated/65-describe-transactions.ts'
import { listTransactionsCodec } from '../../../base/wire/generated/66-list-transactions.ts'
import { areLeadersSteady, type LeaderViews } from '../../../client/admin/steady-leaders.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { partitionOf } from '../../../cluster/metadata/topics.ts'
import type { Brokers } from '../inter-broker/broker-requests.ts'

export interface TransactionOwnersOptions {
  readonly nodeId: number
  readonly image: ImageView
  readonly brokerRequests: Brokers
}

/** A transaction that is open in a partition. */
export interface SoughtTransaction {
  readonly topic: string
  readonly partition: number
  readonly producerId: number
}

export function isOwnerOf(sought: SoughtTransaction, { producerId, topics }: TransactionState): boolean {
  return (
    producerId === sought.producerId &&
    topics.some(({ topic, partitions }) => topic === sought.topic && partitions.includes(sought.partition))
  )
}

export class TransactionOwners {
  readonly #options: TransactionOwnersOptions

  constructor(options: TransactionOwnersOptions) {
    this.#options = options
  }

  /**
   * Resolves to the producers' open transactions, each with the partitions that lack a marker. Null if one may be
   * missing, because a coordinator has failed to respond or a leader is changing.
   */
  async of(sought: readonly SoughtTransaction[]): Promise<readonly TransactionState[] | null> {
    const producerIds = [...new Set(sought.map(({ producerId }) => producerId))]
    const first = await this.#lookUpAll(producerIds)
    const suspects = sought.filter((each) => first?.some((owner) => isOwnerOf(each, owner)) === false)
    if (suspects.length === 0) return first

    const topics = [...new Set([TRANSACTIONS_TOPIC, ...suspects.map(({ topic }) => topic)])]
    const before = await this.#leaderViews(topics)
    const second = await this.#lookUpAll(producerIds)
    return areLeadersSteady(before, await this.#leaderViews(topics), suspects) ? second : null
  }

  get #brokerIds(): number[] {
    const { nodeId, image } = this.#options
    const alive = Array.from(image.brokers.all(), ({ id }) => id).filter((id) => image.brokers.isAlive(id))
    return [...new Set([nodeId, ...alive])]
  }

  async #leaderViews(names: readonly string[]): Promise<LeaderViews> {
    const { nodeId, image, brokerRequests } = this.#options
    const own = names.map((name) => ({ name, partitions: leadershipsIn(image, name) }))
    const request = {
      topics: names.map((name) => ({ name, topicId: ZERO_UUID })),
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    }
    const views = this.#brokerIds.map(async (id) => {
      const topics = id === nodeId ? own : (await brokerRequests.send(id, metadataCodec, request))?.topics
      return topics === undefined ? [] : [[id, topics] as const]
    })
    return new Map((await Promise.all(views)).flat())
  }

  async #lookUpAll(producerIds: readonly number[]): Promise<TransactionState[] | null> {
    const { image } = this.#options
    const coordinators = image.topics.internalPartitions(TRANSACTIONS_TOPIC)
    if (coordinators.some(({ leader }) => !image.brokers.isAlive(leader))) return null
    const found = await Promise.all(this.#brokerIds.map((id) => this.#lookUp(id, producerIds)))
    const known = found.filter((each) => each !== null)
    return known.length < found.length ? null : known.flat()
  }

  async #lookUp(broker: number, producerIds: readonly number[]): Promise<TransactionState[] | null> {
    const { brokerRequests } = this.#options
    const listed = await brokerRequests.send(broker, listTransactionsCodec, {
      stateFilters: OPEN_TRANSACTION_STATES,
      producerIdFilters: [...producerIds],
      durationFilter: -1,
      transactionalIdPattern: null,
    })
    if (listed === null || listed.errorCode !== ErrorCode.None) return null
    if (listed.transactionStates.length === 0) return []
    const transactionalIds = listed.transactionStates.map((each) => each.transactionalId)
    const described = await brokerRequests.send(broker, describeTransactionsCodec, { transactionalIds })
    const isKnown = described?.transactionStates.every(({ errorCode }) => errorCode === ErrorCode.None)
    return isKnown ? described!.transactionStates : null
  }
}

function leadershipsIn({ topics }: ImageView, name: string) {
  const topic = topics.byName(name)
  return Array.from({ length: topics.partitionCountOf(topic) }).flatMap((_, partitionIndex) => {
    const state = partitionOf(topic, partitionIndex)
    return state === undefined ? [] : { partitionIndex, leaderId: state.leader, leaderEpoch: state.leaderEpoch }
  })
}
