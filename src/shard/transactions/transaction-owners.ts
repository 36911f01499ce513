// Finds out whose transactions are open, for partitions: these know producers, and only coordinators know transactional ids.
//
// Owner: the shard of the partitions.
import type { CoordinatorCalls } from '../../api/coordinator-calls.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { TRANSACTIONS_TOPIC } from '../../model/ids.ts'
import type { Codec } from '../../wire/codec.ts'
import { describeTransactionsCodec, type TransactionState } from '../../wire/generated/65-describe-transactions.ts'
import { type ListTransactionsRequest, listTransactionsCodec } from '../../wire/generated/66-list-transactions.ts'
import type { BrokerRequests } from '../inter-broker/broker-requests.ts'

/** Of transactions that have not ended in every partition. */
const OPEN_STATES = ['Ongoing', 'PrepareCommit', 'PrepareAbort']

export interface TransactionOwnersOptions {
  readonly nodeId: number
  readonly image: MetadataImage
  /** For the ids that this broker coordinates. */
  readonly own: (apiVersion: number) => CoordinatorCalls
  readonly others: BrokerRequests
}

export class TransactionOwners {
  readonly #options: TransactionOwnersOptions

  constructor(options: TransactionOwnersOptions) {
    this.#options = options
  }

  /** The transactions of these producers that have not ended, with the partitions where they have not. Null if not every coordinator says. */
  async of(producerIds: readonly number[]): Promise<readonly TransactionState[] | null> {
    const { nodeId, image } = this.#options
    const coordinators = image.topics.byName(TRANSACTIONS_TOPIC)?.partitions ?? []
    if (coordinators.some(({ leader }) => !image.brokers.isAlive(leader))) return null
    const asked = {
      ...{ stateFilters: OPEN_STATES, producerIdFilters: [...producerIds] },
      ...{ durationFilter: -1, transactionalIdPattern: null },
    }
    const others = [...image.brokers.all()].filter(({ id }) => id !== nodeId && image.brokers.isAlive(id))
    const found = await Promise.all([this.#ofOwn(asked), ...others.map(({ id }) => this.#ofOther(id, asked))])
    const known = found.filter((each) => each !== null)
    return known.length < found.length ? null : known.flat()
  }

  async #ofOwn(asked: ListTransactionsRequest): Promise<TransactionState[] | null> {
    const { own } = this.#options
    const answers = await own(listTransactionsCodec.maxVersion).askAll(listTransactionsCodec, asked)
    if (answers.some(({ error }) => error !== null && error !== ErrorCode.NotCoordinator)) return null
    const ids = answers.flatMap(({ response }) => response?.transactionStates ?? [])
    const described = ids.map(async ({ transactionalId }) => {
      const request = { transactionalIds: [transactionalId] }
      const answer = await own(describeTransactionsCodec.maxVersion).ask(
        describeTransactionsCodec,
        transactionalId,
        request,
      )
      return answer.response?.transactionStates ?? null
    })
    const states = (await Promise.all(described)).filter((each) => each !== null)
    return states.length < ids.length ? null : states.flat()
  }

  async #ofOther(broker: number, asked: ListTransactionsRequest): Promise<TransactionState[] | null> {
    const listed = await this.#ask(broker, listTransactionsCodec, asked)
    if (listed === null || listed.errorCode !== ErrorCode.None) return null
    if (listed.transactionStates.length === 0) return []
    const transactionalIds = listed.transactionStates.map((each) => each.transactionalId)
    const described = await this.#ask(broker, describeTransactionsCodec, { transactionalIds })
    const isKnown = described?.transactionStates.every(({ errorCode }) => errorCode === ErrorCode.None)
    return isKnown ? described!.transactionStates : null
  }

  #ask<Request, Response>(broker: number, codec: Codec<Request, Response>, request: Request): Promise<Response | null> {
    return this.#options.others.ask(broker, {
      apiKey: codec.key,
      apiVersion: codec.maxVersion,
      apiVersionMin: codec.minVersion,
      write: (writer, version) => codec.writeRequest(writer, version, request),
      read: (reader, version) => codec.readResponse(reader, version),
    })
  }
}
