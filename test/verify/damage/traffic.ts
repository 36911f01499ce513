// Writes to topics of every kind and commits a group's offset, and checks one node against what was acknowledged.

import { connect } from '../../../src/apps/node-api/index.ts'
import type { OffsetRange } from '../../../src/base/model/damage.ts'
import { listOf } from '../../../src/base/wire/rows.ts'
import { fetch } from '../../../src/client/apis.ts'
import { type Client, throwIfError } from '../../../src/client/client.ts'
import { readBatches } from '../../../src/client/fetched-batches.ts'
import { fetchRequest } from '../../../src/client/record-requests.ts'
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

interface Placed {
  readonly number: number
  readonly offset: number
}

export class Traffic {
  readonly #cluster: Cluster
  #connection: Connection
  /** The acknowledged records of each topic, in order. */
  readonly #acknowledged = new Map(TOPICS.map((topic) => [topic, [] as Placed[]]))
  /** Those of them that a node has named as lost. */
  readonly #lost = new Set<Placed>()
  #nextNumber = 0
  #committedOffset = 0
  #isCommitLost = false
  #connectionCount = 0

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

  get lostCount(): number {
    return this.#lost.size
  }

  /** The node has named these offsets as lost. The producers begin anew, because their state may be lost too. */
  async onLoss(losses: readonly { topic: string; holes: readonly OffsetRange[] }[]): Promise<void> {
    for (const { topic, holes } of losses) {
      const isNamed = ({ offset }: Placed) => holes.some(({ from, to }) => from <= offset && offset < to)
      for (const each of this.#acknowledged.get(topic) ?? []) if (isNamed(each)) this.#lost.add(each)
      this.#isCommitLost ||= topic === '__consumer_offsets'
    }
    await this.#connection.close()
    this.#connection = await connect({ bootstrap: this.#cluster.addressOf(1) })
    this.#connectionCount++
  }

  close(): Promise<void> {
    return this.#connection.close()
  }

  async write(): Promise<void> {
    await Promise.all(TOPICS.map((topic) => this.#writeTo(topic)))
    const offset = this.#committedOffset + 1
    await this.#atCoordinator(async (client) => throwIfError((await commit(client, GROUP, 'plain', { 0: offset }))[0]!))
    this.#committedOffset = offset
    this.#isCommitLost = false
  }

  /**
   * Rejects unless the node serves exactly the acknowledged records of the topic, each at its offset, and the group has
   * its offset. A single node may lack those that it has named.
   */
  async requireWhole(id: number, topic: string): Promise<void> {
    const found = await this.#cluster.withClient(id, (client) => recordsIn(client, topic, this.#connectionCount === 0))
    const acknowledged = this.#acknowledged.get(topic) ?? []
    const expected = (topic === 'compacted' ? lastOfEachKey(acknowledged) : acknowledged).filter(
      (each) => !this.#lost.has(each),
    )
    const numberAt = new Map(found.map(({ offset, number }) => [offset, number]))
    const missing = expected.find(({ offset, number }) => numberAt.get(offset) !== number)
    if (missing !== undefined) throw new Error(`node ${id} does not serve ${JSON.stringify(missing)} of ${topic}`)

    // The outcome of a transaction is unknown if its marker is lost, so after a loss the aborted records are read too.
    const mayHaveMore = !TOPICS.includes(topic) || (topic === 'transactional' && this.#connectionCount > 0)
    const offsetOf = new Map(acknowledged.map(({ offset, number }) => [number, offset]))
    const extra = mayHaveMore ? undefined : found.find(({ offset, number }) => offsetOf.get(number) !== offset)
    if (extra !== undefined)
      throw new Error(`node ${id} serves ${JSON.stringify(extra)} of ${topic}, which was not acknowledged`)

    const { offsets } = await this.#atCoordinator(async (client) => {
      const response = await committed(client, GROUP, 'plain', [0])
      throwIfError(response.errorCode)
      return response
    })
    if (offsets[0] !== this.#committedOffset && !this.#isCommitLost)
      throw new Error(`the group has offset ${offsets[0]}, not ${this.#committedOffset}`)
  }

  /** Every third transaction is aborted. */
  async #writeTo(name: string): Promise<void> {
    const topic = await this.#connection.topic(name)
    for (let batch = 0; batch < BATCHES_PER_ROUND; batch++) {
      const numbers = Array.from({ length: RECORDS_PER_BATCH }, () => this.#nextNumber++)
      const records = numbers.map((number) => ({ key: `${number % KEYS}`, value: `${number}`.padEnd(VALUE_BYTES) }))
      const isAborted = name === 'transactional' && batch % 3 === 0
      const sending =
        name === 'transactional'
          ? this.#transact(records, isAborted)
          : Promise.all(records.map((record) => topic.send(record)))
      const sent = await sending
      if (isAborted) continue
      const acknowledged = this.#acknowledged.get(name)!
      if (sent[0]!.offset <= (acknowledged.at(-1)?.offset ?? -1))
        throw new Error(`${name} has used offset ${sent[0]!.offset} again`)
      acknowledged.push(...sent.map(({ offset }, i) => ({ offset, number: numbers[i]! })))
    }
  }

  async #transact(records: readonly { key: string; value: string }[], isAborted: boolean) {
    const wanted = new Error('this transaction aborts')
    let sent: { readonly offset: number }[] = []
    const transaction = this.#connection.transaction(`writer-${this.#connectionCount}`, async (open) => {
      sent = await Promise.all(records.map((record) => open.send('transactional', record)))
      if (isAborted) throw wanted
    })
    await transaction.catch((error) => (error === wanted ? undefined : Promise.reject(error)))
    return sent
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

/** Reads a replica as a consumer, which checks every CRC. */
async function recordsIn(client: Client, topic: string, isCommittedOnly: boolean): Promise<Placed[]> {
  const found: Placed[] = []
  for (let offset = 0; ;) {
    const request = Object.assign(fetchRequest(topic, [[0, offset]], { maxWaitMs: 500 }), {
      isolationLevel: isCommittedOnly ? READ_COMMITTED : 0,
    })
    const { bytes, response } = await client.request(fetch, request)
    const data = response.responses.at(0).partitions.at(0)
    throwIfError(data.errorCode, `${topic} at offset ${offset}`)
    const records = bytes.subarray(data.recordsOffset, data.recordsOffset + Math.max(0, data.recordsLength))
    const batches = readBatches(records, listOf(data.abortedTransactions))
    for (const record of batches?.records ?? []) {
      if (record.offset >= offset)
        found.push({ offset: record.offset, number: Number(Buffer.from(record.value ?? []).toString()) })
    }
    const end = isCommittedOnly ? data.lastStableOffset : data.highWatermark
    if (batches === null && offset < end) throw new Error(`${topic} has no batch at offset ${offset}`)
    offset = batches?.nextOffset ?? offset
    if (offset >= end) return found
  }
}

function lastOfEachKey(records: readonly Placed[]): Placed[] {
  return [...new Map(records.map((each) => [each.number % KEYS, each])).values()]
}
