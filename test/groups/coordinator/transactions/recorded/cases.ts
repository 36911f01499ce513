// The cases that are run against our transaction coordinator and Apache Kafka's, so that the responses can be compared:
// every request in every state of an id, with every kind of epoch. A case's name is its key in responses.jsonl.
import type { CoordinatorRecord } from '../../../../../src/groups/coordinator/contract.ts'
import { stateRecord } from '../../../../../src/groups/coordinator/transactions/transaction-records.ts'
import {
  CLIENT_EPOCH_MAX,
  unusedState,
  withProducer,
} from '../../../../../src/groups/coordinator/transactions/transaction-state.ts'

// biome-ignore lint/suspicious/noExplicitAny: responses are looked into field by field
export type Response = any

export interface Producer {
  readonly producerId: number
  readonly producerEpoch: number
}

export interface Coordinator {
  /** Resolves to the response as a client decodes it. */
  call(message: string, version: number, request: object): Promise<Response>
  /** Waits until the transaction of the id is in such a state, however long that takes, and describes it. */
  until(id: string, isThere: (state: string) => boolean): Promise<Response>
  /** Makes the partitions reject that producer's markers, so that its transaction stays in a Prepare state. */
  rejectMarkers(producer: Producer): Promise<void>
  /** Creates the id with a producer at the highest epoch (see `atLastEpoch`). */
  startAtLastEpoch(id: string): Promise<Producer>
}

/** Returns the record from which a coordinator loads that producer. */
export function atLastEpoch(id: string, producerId: number): CoordinatorRecord {
  const producer = { producerId, epoch: CLIENT_EPOCH_MAX, lastEpoch: -1, timeoutMs: 60_000 }
  return stateRecord(id, withProducer(unusedState(producerId), producer, Date.now()), 2)
}

export const TOPIC = 'orders'
export const PARTITIONS = 3
const NEW = { producerId: -1, producerEpoch: -1 }
const STRANGER = { producerId: 987_654, producerEpoch: 0 }

/** The transaction version that a client uses. */
type Client = 1 | 2

export function init(coordinator: Coordinator, id: string, version = 5, fields: object = {}): Promise<Response> {
  const request = { transactionalId: id, transactionTimeoutMs: 60_000, ...NEW, ...fields }
  return coordinator.call('InitProducerId', version, request)
}

export async function add(coordinator: Coordinator, id: string, producer: Producer, version = 5, more: object = {}) {
  const topics = [{ name: TOPIC, partitions: [0, 1] }]
  if (version >= 4) {
    const transaction = { transactionalId: id, ...producer, verifyOnly: false, topics, ...more }
    return coordinator.call('AddPartitionsToTxn', version, { transactions: [transaction] })
  }
  return coordinator.call('AddPartitionsToTxn', version, {
    v3AndBelowTransactionalId: id,
    v3AndBelowProducerId: producer.producerId,
    v3AndBelowProducerEpoch: producer.producerEpoch,
    v3AndBelowTopics: topics,
  })
}

export function end(coordinator: Coordinator, id: string, producer: Producer, committed: boolean, version = 5) {
  return coordinator.call('EndTxn', version, { transactionalId: id, ...producer, committed })
}

const isQuiet = (state: string): boolean => !state.startsWith('Prepare')

const STATES = {
  Unknown: [1],
  Empty: [1],
  Ongoing: [1, 2],
  PrepareCommit: [1, 2],
  PrepareAbort: [1, 2],
  CompleteCommit: [1, 2],
  CompleteAbort: [1, 2],
} as const

/** Brings a new id into a state, and returns its producer. The epoch is 1 at least, so that there is one before. */
async function bring(coordinator: Coordinator, id: string, state: keyof typeof STATES, client: Client) {
  if (state === 'Unknown') return STRANGER
  await init(coordinator, id)
  const producer = producerOf(await init(coordinator, id))
  if (state === 'Empty') return producer
  await add(coordinator, id, producer, client === 1 ? 3 : 5)
  if (state === 'Ongoing') return producer
  if (state.startsWith('Prepare')) await coordinator.rejectMarkers(producer)
  await end(coordinator, id, producer, state.endsWith('Commit'), client === 1 ? 4 : 5)
  return producerOf(await coordinator.until(id, (now) => now === state))
}

function producerOf({ producerId, producerEpoch }: Producer): Producer {
  return { producerId, producerEpoch }
}

type Probe = (coordinator: Coordinator, id: string, producer: Producer) => Promise<Response>

const ENDS: Record<string, Probe> = {}
for (const version of [1, 4, 5])
  for (const committed of [true, false])
    ENDS[`EndTxn ${version} ${committed ? 'commit' : 'abort'}`] = (coordinator, id, producer) =>
      end(coordinator, id, producer, committed, version)

const STARTS: Record<string, Probe> = {
  'InitProducerId 3': (coordinator, id, producer) => init(coordinator, id, 3, producer),
  'InitProducerId 5': (coordinator, id, producer) => init(coordinator, id, 5, producer),
}

const ADDITIONS: Record<string, Probe> = {
  'AddPartitionsToTxn 1': (coordinator, id, producer) => add(coordinator, id, producer, 1),
  'AddPartitionsToTxn 3': (coordinator, id, producer) => add(coordinator, id, producer, 3),
  'AddPartitionsToTxn 5': (coordinator, id, producer) => add(coordinator, id, producer, 5),
  'AddPartitionsToTxn 5 verify': (coordinator, id, producer) => add(coordinator, id, producer, 5, { verifyOnly: true }),
  'AddOffsetsToTxn 1': (coordinator, id, producer) => addOffsets(coordinator, id, producer, 1),
  'AddOffsetsToTxn 4': (coordinator, id, producer) => addOffsets(coordinator, id, producer, 4),
}

function addOffsets(coordinator: Coordinator, id: string, producer: Producer, version: number): Promise<Response> {
  return coordinator.call('AddOffsetsToTxn', version, { transactionalId: id, ...producer, groupId: 'readers' })
}

const PRODUCERS: Record<string, (current: Producer) => Producer> = {
  'current epoch': (current) => current,
  'epoch before': ({ producerId, producerEpoch }) => ({ producerId, producerEpoch: producerEpoch - 1 }),
  'epoch after': ({ producerId, producerEpoch }) => ({ producerId, producerEpoch: producerEpoch + 1 }),
  'another producer': () => STRANGER,
}

export interface Case {
  readonly name: string
  /** The level of the feature transaction.version. */
  readonly level: number
  /** Resolves to all responses that must match. */
  readonly run: (coordinator: Coordinator, id: string) => Promise<Response[]>
  /** Continues with the next coordinator, which has loaded the log. `before` holds the earlier responses. */
  readonly runAfterMove?: (coordinator: Coordinator, id: string, before: Response[]) => Promise<Response[]>
}

/** Every request in every state, and the state that it leaves. */
export function table(level: number): Case[] {
  const cases: Case[] = []
  // Clients use version 2 only at level 2.
  for (const [state, clients] of Object.entries(STATES) as [keyof typeof STATES, readonly Client[]][])
    for (const client of clients.filter((each) => each <= Math.max(1, level))) {
      const place = client === 1 && clients.length === 1 ? state : `${state} of version ${client}`
      const addCase = (
        name: string,
        probe: (coordinator: Coordinator, id: string, current: Producer) => Promise<Response>,
      ) =>
        cases.push({
          level,
          name: `level ${level}, ${place}: ${name}`,
          run: async (coordinator, id) => {
            const current = await bring(coordinator, id, state, client)
            const response = await probe(coordinator, id, current)
            const { transactionState, producerId, producerEpoch, topics } = await coordinator.until(
              id,
              (now) => isQuiet(now) || state.startsWith('Prepare'),
            )
            return [current, response, { transactionState, producerId, producerEpoch, topics }]
          },
        })
      addCase('InitProducerId 5 of a new producer', (coordinator, id) => init(coordinator, id))
      const probes = level === 2 ? { ...ENDS, ...STARTS, ...ADDITIONS } : { ...ENDS, ...STARTS }
      for (const [name, probe] of Object.entries(probes))
        for (const [which, producer] of Object.entries(PRODUCERS))
          addCase(`${name}, ${which}`, (coordinator, id, current) => probe(coordinator, id, producer(current)))
    }
  return cases
}

/**
 * Removes what differs between clusters: transactional ids (which are the cases' names), producer ids, times and the
 * order of topics.
 */
export function comparable(responses: Response[]): Response[] {
  const producerIds = new Map<unknown, string>()
  const labelOf = (producerId: unknown): unknown => {
    if (typeof producerId !== 'number' || producerId <= 0) return producerId
    if (!producerIds.has(producerId)) producerIds.set(producerId, `id ${producerIds.size + 1}`)
    return producerIds.get(producerId)!
  }
  return JSON.parse(JSON.stringify(responses), (key, value) => {
    if (key === 'transactionalId' || key === 'throttleTimeMs') return undefined
    if (/producerId$/i.test(key)) return labelOf(value)
    if (key === 'producerIdFilters') return value.map(labelOf)
    if (key === 'topics') return value.sort((a: Response, b: Response) => (a.topic < b.topic ? -1 : 1))
    return /(startTimeMs|startMs|updatedMs)$/i.test(key) && value > 0 ? 'a time' : value
  })
}
