// Writes to every partition with the Node API's defaults, which are acks=all and idempotence, and checks the records at
// the end.
import type { Topic } from '../../../src/index.ts'
import { connect, upTo } from '../../apps/node-api/package.ts'
import { ClientHistory } from '../../kit/client-history.ts'
import { retry } from '../../kit/until.ts'
import { recordsOf } from '../lib/cluster-admin.ts'
import { PATIENCE_MS, type RackedCluster } from './racked-cluster.ts'

const SEND_INTERVAL_MS = 100
/** A partition without a leader gets no more sends than this, so the load stays bounded. */
const IN_FLIGHT_MAX = 5
/** A new topic gets about a megabyte in each partition. */
const FILL_RECORDS = 100
const FILL_RECORD_BYTES = 10_000

interface Acknowledgement {
  readonly offset: number
  readonly value: string
  readonly atMs: number
}

interface Written {
  readonly client: Awaited<ReturnType<typeof connect>>
  readonly topic: Topic
  readonly history: ClientHistory
  readonly partitions: { inFlight: number; readonly acknowledged: Acknowledgement[] }[]
}

export class Load {
  readonly #cluster: RackedCluster
  readonly #topics = new Map<string, Written>()
  readonly #timer = setInterval(() => this.#sendRound(), SEND_INTERVAL_MS).unref()
  #sentCount = 0

  constructor(cluster: RackedCluster) {
    this.#cluster = cluster
  }

  async add(name: string): Promise<void> {
    const client = await connect({ bootstrap: this.#cluster.bootstrap, onNotice() {} })
    const written = { client, topic: await client.topic(name), history: new ClientHistory(), partitions: [] }
    this.#topics.set(name, written)

    const sends = upTo(written.topic.partitions).flatMap((partition) =>
      upTo(FILL_RECORDS).map(() => this.#send(name, written, partition, FILL_RECORD_BYTES)),
    )
    await Promise.all(sends)
  }

  /** A second client takes over, because it sees the new partitions at once. */
  async onGrown(name: string, partitionCount: number): Promise<void> {
    const before = this.#topics.get(name)!
    const opened = await retry(async () => {
      const client = await connect({ bootstrap: this.#cluster.bootstrap, onNotice() {} })
      const topic = await client.topic(name)
      if (topic.partitions === partitionCount) return { client, topic }
      await client.close()
      throw new Error(`${name} has not grown yet`)
    }, PATIENCE_MS)
    this.#topics.set(name, { ...before, ...opened })
    await before.client.close()
  }

  async remove(name: string): Promise<void> {
    const { client } = this.#topics.get(name)!
    this.#topics.delete(name)
    await client.close()
  }

  /** What the partition has acknowledged since then may be lost. */
  excuse(name: string, partition: number, sinceMs: number): void {
    const written = this.#topics.get(name)
    for (const { offset, value, atMs } of written?.partitions[partition]?.acknowledged ?? [])
      if (atMs >= sinceMs) written!.history.lost(`${name}-${partition}`, offset, value)
  }

  /** Returns the partitions that have acknowledged nothing since then. */
  silentSince(sinceMs: number): string[] {
    return [...this.#topics].flatMap(([name, { partitions }]) =>
      partitions.flatMap(({ acknowledged }, i) => ((acknowledged.at(-1)?.atMs ?? 0) < sinceMs ? `${name}-${i}` : [])),
    )
  }

  async end(): Promise<{ acknowledgedCount: number; anomalies: string[] }> {
    clearInterval(this.#timer)
    const anomalies: string[] = []
    let acknowledgedCount = 0
    for (const [name, { client, history }] of this.#topics) {
      await client.close()
      const stored = await retry(() => recordsOf(this.#cluster, this.#cluster.brokers[0]!, name))
      for (const records of stored.values()) for (const record of records) record[1] = record[1].trimEnd()
      anomalies.push(...history.anomalies(stored))
      acknowledgedCount += history.acknowledgedCount
    }
    return { acknowledgedCount, anomalies }
  }

  #sendRound(): void {
    for (const [name, written] of this.#topics)
      for (const partition of upTo(written.topic.partitions))
        if ((written.partitions[partition]?.inFlight ?? 0) < IN_FLIGHT_MAX)
          void this.#send(name, written, partition, 100)
  }

  async #send(name: string, { topic, history, partitions }: Written, partition: number, bytes: number): Promise<void> {
    partitions[partition] ??= { inFlight: 0, acknowledged: [] }
    const state = partitions[partition]
    const value = `${this.#sentCount++}`
    history.sending(null, `${name}-${partition}`, value)

    state.inFlight++
    // A send that fails promises nothing.
    const sent = await topic.send({ value: value.padEnd(bytes) }, { partition }).catch(() => null)
    state.inFlight--
    if (sent === null) return
    history.acknowledged(`${name}-${partition}`, value, sent.offset)
    state.acknowledged.push({ offset: sent.offset, value, atMs: Date.now() })
  }
}
