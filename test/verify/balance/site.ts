// A cluster on separate hosts with equal ports and two shards each, under a steady load of Java's producer.
import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { balanceOf } from '../../../src/client/admin/balance.ts'
import type { Balance } from '../../../src/client/admin/health/report.ts'
import { connect, upTo } from '../../apps/node-api/package.ts'
import { Cluster } from '../../kit/cluster.ts'
import { DiskFaults } from '../../kit/disk-faults.ts'
import { kafkaCommand } from '../../kit/kafka.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { retry } from '../../kit/until.ts'
import { createTopic, partitionsBy } from '../lib/cluster-admin.ts'
import { percentile } from '../lib/steady-client.ts'
import { currentNetwork } from '../lib/test-network.ts'
import type { Report } from '../lib/verify.ts'

export const TOPIC = 'orders'
const RECORDS_PER_SECOND = 500
const RECORD_BYTES = 2000
const WARM_UP_MS = 20_000
const SHORT_WAITS = { 'millrace.balance.lost.ms': 8000, 'millrace.balance.imbalance.ms': 8000 }

type Acknowledgement = [dueMs: number, micros: number, partition: number, offset: number, number: number]

export const inTurn = (brokers: number, count = 12) =>
  upTo(count).map((partition) => upTo(3).map((i) => 1 + ((partition + i) % brokers)))

export class Site extends Cluster {
  override readonly portOf = () => 9092
  override readonly controllerPortOf = () => 9093
  readonly disks: Map<number, DiskFaults>
  readonly #report: Report
  #producer!: NodeProcess

  /** A site with `faults` has disks that can be slowed, and evens nothing out within its time. */
  constructor(report: Report, { faults = false } = {}) {
    const network = currentNetwork()!
    const disks = new Map<number, DiskFaults>()
    super(report.directory, {
      ids: [1, 2, 3, 4],
      hostOf: network.hostOf,
      rolesOf: (id) => (id < 4 ? 'broker,controller' : 'broker'),
      settings: { 'min.insync.replicas': 2, 'millrace.log.level': 'info', ...(!faults && SHORT_WAITS) },
      launch: (id) => ({ ...network.launch(id), shards: 2, environment: disks.get(id)?.environment ?? {} }),
    })
    this.disks = disks
    this.#report = report
    for (const id of faults ? this.voters : [])
      disks.set(id, new DiskFaults(mkdirSync(`${this.dataOf(id)}.faults`, { recursive: true })!, this.dataOf(id)))
  }

  get bootstrap(): string {
    return this.brokers.map(this.addressOf).join()
  }

  async add(...ids: number[]): Promise<this> {
    await Promise.all(ids.map((id) => this.format(id).then(() => this.start(id))))
    return this
  }

  async fill(name: string, replicas: number[][], bytesEach: number): Promise<void> {
    if (replicas.length > 0) await createTopic(this, this.brokers[0]!, name, replicas)
    const log = await connect({ bootstrap: this.bootstrap })
    const topic = await log.topic(name)
    const value = Buffer.alloc(16_000, ' ')
    for (let bytes = 0; bytes < bytesEach; bytes += value.length)
      for (const partition of upTo(topic.partitions)) while (!topic.append(partition, { value })) await log.ready()
    await topic.flush().finally(() => log.close())
  }

  async produce(
    replicas: number[][],
    { hot = [...replicas.keys()], bytesEach = 0, recordBytes = RECORD_BYTES, warmUpMs = WARM_UP_MS } = {},
  ): Promise<void> {
    await this.fill(TOPIC, replicas, bytesEach)
    const words = [
      this.bootstrap,
      TOPIC,
      hot,
      RECORDS_PER_SECOND,
      recordBytes,
      join(this.directory, 'acknowledged'),
    ].map(String)
    this.#producer = new NodeProcess(kafkaCommand(join(import.meta.dirname, 'Steady.java'), words), {
      stderrPath: join(this.directory, 'java.stderr'),
    })
    await this.#producer.waitForOutput(/producing/)
    await sleep(warmUpMs)
  }

  /** Resolves to the latencies of the records that were due during the action. */
  async during(
    action: () => Promise<unknown>,
  ): Promise<{ p99From(ms: number): number; p99: number; maxMs: number; seconds: number }> {
    const fromMs = Date.now()
    await action()
    const toMs = Date.now()
    const due = await retry(async () => {
      await sleep(300)
      const found = this.#acknowledged().filter(([dueMs]) => dueMs >= fromMs && dueMs < toMs)
      if (found.length < Math.floor(((toMs - fromMs) * RECORDS_PER_SECOND) / 1000))
        throw new Error('records are not acknowledged')
      return found
    })
    const from = (ms: number, share: number) =>
      Math.round(
        percentile(
          due.flatMap(([dueMs, micros]) => (dueMs >= fromMs + ms ? micros : [])),
          share,
        ) / 100,
      ) / 10
    return {
      p99From: (ms) => from(ms, 0.99),
      p99: from(0, 0.99),
      maxMs: from(0, 1 - 1e-9),
      seconds: Math.round((toMs - fromMs) / 1000),
    }
  }

  partitions(by = this.brokers[0]!) {
    return partitionsBy(this, by, TOPIC)
  }

  async untilBalance(holds: (balance: Balance) => boolean): Promise<Balance> {
    for (const endMs = Date.now() + 240_000; ; await sleep(300)) {
      const balance = (await retry(() => this.withClient(this.brokers[0]!, balanceOf)))!
      if (holds(balance)) return balance
      if (Date.now() > endMs) throw new Error(`the balancer has come to ${JSON.stringify(balance)}`)
    }
  }

  async bounceController(): Promise<void> {
    const id = await this.activeController()
    await this.kill(id)
    await this.start(id)
    this.#report.say(`the active controller, node ${id}, was killed and started`)
  }

  logCount(pattern: RegExp): number {
    return this.running
      .flatMap((id) => readFileSync(`${this.dataOf(id)}.stderr`, 'utf8').split('\n'))
      .filter((line) => pattern.test(line)).length
  }

  async end(): Promise<void> {
    await this.#producer.kill()
    const log = await connect({ bootstrap: this.bootstrap })
    const topic = await log.topic(TOPIC)
    const stored = upTo(topic.partitions).map((): number[] => [])
    for (const [partition, numbers] of stored.entries())
      for await (const batch of topic.read(partition))
        for (const { offset, value } of batch) numbers[offset] = Number.parseInt(value!.toString('latin1', 0, 12), 10)
    const acknowledged = this.#acknowledged()
    const isWhole = acknowledged.every(([, , partition, offset, number]) => stored[partition]![offset] === number)
    this.#report.check(
      isWhole && !this.#producer.output.includes('failed') && this.logCount(/balancer has failed/) === 0,
      `no send has failed, and all ${acknowledged.length} acknowledged records are at their offsets`,
    )
    await log.close()
    await this.close()
  }

  #acknowledged(): Acknowledgement[] {
    return readFileSync(join(this.directory, 'acknowledged'), 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => line.split(' ').map(Number) as Acknowledgement)
  }
}
