// Four tables and a plain producer contend for a few keys, and the tables for a few leases.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Choices } from '../../../../verify/lib/choices.ts'
import { waitFor } from '../../../../verify/lib/cluster-admin.ts'
import type { HistoryClient } from './client.ts'
import { isLease, LEASE_KEYS, LeaseHolder } from './lease-holder.ts'
import type { Operation, Wish } from './operations.ts'
import { NODES, type Stage } from './stage.ts'

/** Each of the six partitions has one or two of these keys. */
export const KEYS = ['a', 'b', 'c', 'd', 'e', 'f', 'h', 'w']
const PLAIN_KEYS = KEYS.slice(0, 4)
const PARTITION_COUNT = 6
const TABLE_COUNT = 4
/** A client has this many calls in flight, so that batches have several puts. */
const LANE_COUNT = 3
/** It is below a broker's session, so that a failover leaves puts in doubt. */
const TIMEOUT_MS = 2000
/** The pause between a lane's calls keeps a history small enough for Porcupine. */
const PAUSE_MS_MAX = 10
/** A key is written about this often, so some rows expire and others are replaced in time. */
const TTL_MS_MAX = 40

export class Workload {
  readonly tables: readonly HistoryClient[]
  readonly #stage: Stage
  readonly #choices: Choices
  readonly #lanes: Promise<unknown>
  /** The newest offset of each key's row that any client was told. The clients contend by expecting the same one. */
  readonly #offsets = new Map<string, number | null>()
  #hotKey = KEYS[0]!
  /** The latest put with an id, which other lanes repeat while it is in flight or soon after. */
  #repeatable: Wish | null = null
  readonly #inDoubt: Wish[] = []
  #wishCount = 0
  #isStopping = false

  static async start(stage: Stage, choices: Choices): Promise<Workload> {
    const replicasOf = (partition: number) => NODES.map((_, i) => NODES[(partition + i) % NODES.length]!)
    await stage.createTopic(Array.from({ length: PARTITION_COUNT }, (_, partition) => replicasOf(partition)))
    const opening = Array.from({ length: TABLE_COUNT }, () => stage.openTable(TIMEOUT_MS))
    const [producer, ...tables] = await Promise.all([stage.openProducer(TIMEOUT_MS), ...opening])
    return new Workload(stage, choices, tables, producer)
  }

  private constructor(stage: Stage, choices: Choices, tables: readonly HistoryClient[], producer: HistoryClient) {
    this.tables = tables
    this.#stage = stage
    this.#choices = choices
    const lanesOf = (table: HistoryClient) =>
      Array.from({ length: LANE_COUNT }, () => this.#lane(table, () => this.#tableWish()))
    const leaseLanes = tables.map((table) => this.#leaseLane(new LeaseHolder(table, choices)))
    this.#lanes = Promise.all([
      ...tables.flatMap(lanesOf),
      ...leaseLanes,
      this.#lane(producer, () => this.#plainWish()),
    ])
    // `stop` reports the error.
    this.#lanes.catch(() => undefined)
  }

  /** Resolves when that many more operations have ended that fit. */
  async untilMore(count: number, description: string, fits: (operation: Operation) => boolean): Promise<void> {
    const { history } = this.#stage
    const from = history.length
    await Promise.race([this.#lanes, waitFor(description, () => history.slice(from).filter(fits).length >= count)])
  }

  /** Resolves when the tables have stored that many more puts, beside those of leases. */
  untilStored(count: number): Promise<void> {
    return this.untilMore(
      count,
      `${count} puts are stored`,
      ({ call, key, outcome }) => call === 'put' && !isLease(key) && outcome === 'stored',
    )
  }

  /** Ends the lanes. Then each table reads each key, which shows that none has failed or stayed behind. */
  async stop(): Promise<void> {
    this.#isStopping = true
    await this.#lanes
    const readBy = (table: HistoryClient, key: string) =>
      waitFor(
        `client ${table.host} reads ${key}`,
        async () => (await table.do({ call: 'read', key })).outcome === 'read',
      )
    await Promise.all(this.tables.flatMap((table) => [...KEYS, ...LEASE_KEYS].map((key) => readBy(table, key))))
  }

  async #lane(client: HistoryClient, nextWish: () => Wish): Promise<void> {
    while (!this.#isStopping) {
      const wish = nextWish()
      this.#learn(wish, await client.do(wish))
      await sleep(this.#choices.below(PAUSE_MS_MAX))
    }
  }

  async #leaseLane(holder: LeaseHolder): Promise<void> {
    while (!this.#isStopping) await holder.step()
  }

  #learn(wish: Wish, operation: Operation): void {
    if ('row' in operation) this.#offsets.set(wish.key, operation.row?.offset ?? null)
    if (operation.outcome === 'stored') this.#offsets.set(wish.key, wish.value === null ? null : operation.offset)
    if (operation.outcome === 'in-doubt' && wish.id !== undefined) this.#inDoubt.push(wish)
  }

  #tableWish(): Wish {
    const choices = this.#choices
    if (choices.chance(0.02)) this.#hotKey = choices.oneOf(KEYS)
    const key = choices.chance(0.5) ? this.#hotKey : choices.oneOf(KEYS)
    if (choices.chance(0.25)) return { call: 'read', key }
    if (this.#inDoubt.length > 0 && choices.chance(0.2)) return this.#inDoubt.shift()!
    // A repeat has a value of its own, so that the topic shows which of the attempts was stored.
    if (this.#repeatable !== null && choices.chance(0.2)) return this.#withValue(this.#repeatable)

    const wish: Wish = {
      call: 'put',
      key,
      ...(choices.chance(0.6) && { lastOffset: this.#offsets.get(key) ?? null }),
      ...(choices.chance(0.5) && { id: `id-${this.#wishCount}` }),
    }
    if (wish.id !== undefined) this.#repeatable = wish
    return this.#withValue(wish)
  }

  #withValue(wish: Wish): Wish {
    const value = this.#nextValue()
    const expires = value !== null && this.#choices.chance(0.15)
    return { ...wish, value, ...(expires && { ttlMs: 1 + this.#choices.below(TTL_MS_MAX) }) }
  }

  #plainWish(): Wish {
    const key = PLAIN_KEYS.includes(this.#hotKey) ? this.#hotKey : this.#choices.oneOf(PLAIN_KEYS)
    return { call: 'send', key, value: this.#nextValue() }
  }

  #nextValue(): string | null {
    this.#wishCount++
    return this.#choices.chance(0.1) ? null : `v${this.#wishCount}`
  }
}
