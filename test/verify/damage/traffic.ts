// Writes to topics of every kind and commits a group's offset, and checks one node against what was acknowledged.
import { fetch } from '../../../src/client/apis.ts'
import { type Client, throwIfError } from '../../../src/client/client.ts'
import { readBatches } from '../../../src/client/fetched-batches.ts'
import { fetchRequest } from '../../../src/client/record-requests.ts'
import { connect } from '../../../src/node-api/index.ts'
import { listOf } from '../../../src/wire/rows.ts'
import { createTopics } from '../../kit/admin.ts'
import { Client as RawClient } from '../../kit/client.ts'
import type { Cluster } from '../../kit/cluster.ts'
import { commit, committed, findCoordinators } from '../../kit/group-client.ts'
import { retry } from '../../kit/until.ts'

const SMALL_SEGMENTS = { 'segment.bytes': 1 << 20 }
const CONFIGS = {
  plain: SMALL_SEGMENTS,
  os: { ...SMALL_SEGMENTS, 'millrace.durability': 'os' },
  compacted: { ...SMALL_SEGMENTS, 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 0.3 },
  transactional: SMALL_SEGMENTS,
  tiered: { ...SMALL_SEGMENTS, 'remote.storage.enable': true, 'local.retention.bytes': 4 << 20 },
}
export const TOPICS = Object.keys(CONFIGS)
export const INTERNAL_TOPICS = ['__consumer_offsets', '__transaction_state']

const GROUP = 'readers'
const KEYS = 700
const VALUE_BYTES = 4000
const BATCHES_PER_ROUND = 10
const RECORDS_PER_BATCH = 5
const READ_COMMITTED = 1

type Connection = Awaited<ReturnType<typeof connect>>

export class Traffic {
  readonly #cluster: Cluster
  readonly #connection: Connection
  /** The numbers of the acknowledged records of each topic, in order. */
  readonly #acknowledged = new Map(TOPICS.map((topic) => [topic, [] as number[]]))
  #nextNumber = 0
  #committedOffset = 0

  static async start(cluster: Cluster): Promise<Traffic> {
    const topics = Object.entries(CONFIGS).map(([name, configs]) => ({ name, assignments: [cluster.ids], configs }))
    await cluster.withClient(1, (client) => createTopics(client, topics))
    const traffic = new Traffic(cluster, await connect({ bootstrap: cluster.ids.map(cluster.addressOf).join() }))
    for (let i = 0; i < 12; i++) await traffic.write()
    return traffic
  }

  private constructor(cluster: Cluster, connection: Connection) {
    this.#cluster = cluster
    this.#connection = connection
  }

  get count(): number {
    return [...this.#acknowledged.values()].reduce((sum, numbers) => sum + numbers.length, 0)
  }

  close(): Promise<void> {
    return this.#connection.close()
  }

  async write(): Promise<void> {
    await Promise.all(TOPICS.map((topic) => this.#writeTo(topic)))
    const offset = this.#committedOffset + 1
    await this.#atCoordinator(async (client) => throwIfError((await commit(client, GROUP, 'plain', { 0: offset }))[0]!))
    this.#committedOffset = offset
  }

  /** Rejects unless the node serves exactly the acknowledged records of the topic, and the group has its offset. */
  async requireWhole(id: number, topic: string): Promise<void> {
    const found = await this.#cluster.withClient(id, (client) => numbersIn(client, topic))
    const expected = this.#acknowledged.get(topic)
    const essence = (numbers: number[]) => (topic === 'compacted' ? lastOfEachKey(numbers) : numbers).join()
    if (expected !== undefined && essence(found) !== essence(expected)) {
      throw new Error(
        `node ${id} serves ${found.length} records of ${topic}, which are not the ${expected.length} acknowledged ones`,
      )
    }

    const { offsets } = await this.#atCoordinator(async (client) => {
      const response = await committed(client, GROUP, 'plain', [0])
      throwIfError(response.errorCode)
      return response
    })
    if (offsets[0] !== this.#committedOffset)
      throw new Error(`the group has offset ${offsets[0]}, not ${this.#committedOffset}`)
  }

  /** Every third transaction is aborted. */
  async #writeTo(name: string): Promise<void> {
    const topic = await this.#connection.topic(name)
    for (let batch = 0; batch < BATCHES_PER_ROUND; batch++) {
      const numbers = Array.from({ length: RECORDS_PER_BATCH }, () => this.#nextNumber++)
      const records = numbers.map((number) => ({ key: `${number % KEYS}`, value: `${number}`.padEnd(VALUE_BYTES) }))
      const isAborted = name === 'transactional' && batch % 3 === 0
      if (name === 'transactional') await this.#transact(records, isAborted)
      else await Promise.all(records.map((record) => topic.send(record)))
      if (!isAborted) this.#acknowledged.get(name)!.push(...numbers)
    }
  }

  async #transact(records: readonly { key: string; value: string }[], isAborted: boolean): Promise<void> {
    const wanted = new Error('this transaction aborts')
    const transaction = this.#connection.transaction('writer', async (open) => {
      await Promise.all(records.map((record) => open.send('transactional', record)))
      if (isAborted) throw wanted
    })
    await transaction.catch((error) => (error === wanted ? undefined : Promise.reject(error)))
  }

  #atCoordinator<Result>(action: (client: RawClient) => Promise<Result>): Promise<Result> {
    const cluster = this.#cluster
    const at = async <Each>(port: number, use: (client: RawClient) => Promise<Each>) => {
      const client = await RawClient.connect(port)
      return use(client).finally(() => client.close())
    }
    return retry(async () => {
      const { coordinators } = await at(cluster.portOf(cluster.running[0]!), (client) =>
        findCoordinators(client, [GROUP]),
      )
      throwIfError(coordinators[0]!.errorCode)
      return at(coordinators[0]!.port, action)
    }, 60_000)
  }
}

/** Reads a replica as a read_committed consumer, which checks every CRC. */
async function numbersIn(client: Client, topic: string): Promise<number[]> {
  const numbers: number[] = []
  for (let offset = 0; ; ) {
    const request = Object.assign(fetchRequest(topic, [[0, offset]], { maxWaitMs: 500 }), {
      isolationLevel: READ_COMMITTED,
    })
    const { bytes, response } = await client.request(fetch, request)
    const data = response.responses.at(0).partitions.at(0)
    throwIfError(data.errorCode)
    const records = bytes.subarray(data.recordsOffset, data.recordsOffset + Math.max(0, data.recordsLength))
    const batches = readBatches(records, listOf(data.abortedTransactions))
    for (const record of batches?.records ?? []) {
      if (record.offset >= offset) numbers.push(Number(Buffer.from(record.value ?? []).toString()))
    }
    if (batches === null && offset < data.lastStableOffset) throw new Error(`${topic} has no batch at offset ${offset}`)
    offset = batches?.nextOffset ?? offset
    if (offset >= data.lastStableOffset) return numbers
  }
}

function lastOfEachKey(numbers: readonly number[]): number[] {
  return [...new Map(numbers.map((number) => [number % KEYS, number])).values()].sort((a, b) => a - b)
}
