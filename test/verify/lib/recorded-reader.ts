// A member of a consumer group that keeps reading while nodes fail. It reports its records to a ClientHistory, and the
// group's committed offsets are polled all the time.
import { setTimeout as sleep } from 'node:timers/promises'
import type { ConsumeParameters, InstalledClient } from '../../../scripts/clients/lib/client.ts'
import { Member } from '../../../scripts/clients/lib/member.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import * as apis from '../../../src/client/apis.ts'
import type { Client } from '../../../src/client/client.ts'
import { ConnectionError } from '../../../src/client/connection.ts'
import type { ClientHistory } from '../../kit/client-history.ts'
import type { Cluster } from '../../kit/cluster.ts'
import { until } from '../../kit/until.ts'
import { coordinatorOf, type TopicRecords } from './cluster-admin.ts'

const TIMEOUT_MS = 90_000
const COMMIT_WAIT_MS = 10_000
const REQUEST_TIMEOUT_MS = 2000
const POLL_MS = 50

type Parameters = ConsumeParameters & { readonly group: string; readonly partitions: number }

export class RecordedReader {
  /** A line for each committed offset that a new coordinator has lost. */
  readonly lostCommits: string[] = []
  readonly #parameters: Parameters
  readonly #member: Member
  /** The positions and the committed offsets are by `TOPIC-PARTITION`. */
  readonly #positions = new Map<string, number>()
  readonly #committed = new Map<string, { offset: number; coordinator: number }>()
  readonly #watching: Promise<void>
  #isOver = false

  constructor(cluster: Cluster, history: ClientHistory, client: InstalledClient, parameters: Parameters) {
    this.#parameters = parameters
    const { topic, group } = parameters
    const add = (line: Buffer, positions: Map<number, number>) => {
      const [partition, offset, ...rest] = line.toString('latin1').split(' ')
      const name = `${topic}-${partition}`
      if (!positions.has(Number(partition))) history.began(group, name)
      history.polled(group, name, Number(offset), rest.at(-1)!)
      positions.set(Number(partition), Number(offset))
      this.#positions.set(name, Number(offset) + 1)
    }
    this.#member = new Member(group, client.consume(client.installation, parameters), { add }, () => undefined)
    this.#watching = this.#watch(cluster)
    this.#watching.catch(() => undefined)
  }

  get assignments(): number {
    return this.#member.history.filter(({ event }) => event === 'assigned').length
  }

  assigned(): Promise<void> {
    return this.#until('an assignment', () => this.assignments > 0)
  }

  /** Resolves when the member has consumed and committed these records, and has left. */
  async end(records: TopicRecords): Promise<void> {
    const ends = [...records].map(([name, all]) => ({ name, end: (all.at(-1)?.[0] ?? -1) + 1 }))
    const isConsumed = () => ends.every(({ name, end }) => (this.#positions.get(name) ?? 0) >= end)
    const isCommitted = () => ends.every(({ name, end }) => (this.#committed.get(name)?.offset ?? 0) === end)
    await this.#until('the last records', isConsumed)
    // Some clients commit the last records only when they leave. Others must first find their coordinator again.
    await until(isCommitted, COMMIT_WAIT_MS).catch(() => undefined)
    this.#member.stop()
    await this.#until('the exit of the member', () => this.#member.ended !== null)
    await this.#until('the last commit', isCommitted)
    await this.kill()
  }

  async kill(): Promise<void> {
    this.#member.kill()
    this.#isOver = true
    await this.#watching
  }

  #until(description: string, condition: () => boolean): Promise<void> {
    return until(condition, TIMEOUT_MS, description).catch(({ message }) => {
      throw new Error(`${message}\npositions: ${[...this.#positions].join(' ')}\n${this.#member.details}`)
    })
  }

  async #watch(cluster: Cluster): Promise<void> {
    for (; !this.#isOver; await sleep(POLL_MS)) {
      try {
        const id = await coordinatorOf(cluster, cluster.brokers[0]!, this.#parameters.group)
        if (cluster.brokers.includes(id)) await cluster.withClient(id, (to) => this.#poll(to, id), REQUEST_TIMEOUT_MS)
      } catch (error) {
        if (!(error instanceof ConnectionError)) throw error
      }
    }
  }

  /** Polls one coordinator until it responds with an error. */
  async #poll(client: Client, coordinator: number): Promise<void> {
    const { topic, group, partitions } = this.#parameters
    const partitionIndexes = Array.from({ length: partitions }, (_, i) => i)
    const topics = [{ name: topic, topicId: ZERO_UUID, partitionIndexes }]
    const groups = [{ groupId: group, memberId: null, memberEpoch: -1, topics }]
    // Consumers require stable offsets too. Without that, a new coordinator of Apache Kafka may return older ones.
    const request = { groupId: '', topics: null, groups, requireStable: true }
    for (let isFirst = true; !this.#isOver; isFirst = false, await sleep(POLL_MS)) {
      const response = (await client.request(apis.offsetFetch, request)).groups[0]!
      if (response.errorCode !== 0) return
      for (const { partitionIndex, committedOffset: offset, errorCode } of response.topics[0]?.partitions ?? []) {
        if (errorCode !== 0) continue
        const name = `${topic}-${partitionIndex}`
        const before = this.#committed.get(name)
        // To the same coordinator, librdkafka may resend an older commit after a newer one.
        if (isFirst && before !== undefined && offset < before.offset)
          this.lostCommits.push(
            `${name}: ${before.offset} on node ${before.coordinator}, then ${offset} on ${coordinator}`,
          )
        this.#committed.set(name, { offset, coordinator })
      }
    }
  }
}
