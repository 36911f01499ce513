// One history: a seed gives one node of three a fault, and then another, while producers and services run.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster } from '../../kit/cluster.ts'
import { seededFractions } from '../../kit/random.ts'
import { SettableClock } from '../../kit/settable-clock.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { SmallDisk } from '../../kit/small-disk.ts'
import { until } from '../../kit/until.ts'
import { Choices } from '../lib/choices.ts'
import { createTopic, recordsOf, rotations, untilInSync } from '../lib/cluster-admin.ts'
import { listed } from '../lib/parts.ts'
import type { TestNetwork } from '../lib/test-network.ts'
import type { Report } from '../lib/verify.ts'
import { FAULTS, type Fault, type Site } from './faults.ts'
import { Load, TOPICS } from './load.ts'
import { Services, TRANSACTED } from './services.ts'
import { statusOf } from './status.ts'

const IDS = [1, 2, 3]
const PHASES = 2
const STALL_MS = 30_000
const FAULT_MS = STALL_MS + 10_000
const RESTART_AFTER_MS = 8000
const STATUS_INTERVAL_MS = 5000
const DISK_MEGABYTES = 150

export async function playFaults(report: Report, network: TestNetwork, seed: number): Promise<void> {
  const site = await startSite(report.directory, network)
  const { cluster } = site
  const topics = [...Object.keys(TOPICS), TRANSACTED]
  // The broker's own stamps are what a wrong clock gets wrong.
  const configs = { 'message.timestamp.type': 'LogAppendTime' }
  for (const topic of topics) await createTopic(cluster, 1, topic, rotations(IDS), configs)
  await untilInSync(cluster, 1, topics)

  const history = new FaultHistory(report, cluster, new Load(cluster), await Services.start(cluster, 'all'))
  const choices = new Choices(seededFractions(seed))
  await history.untilWell()
  for (let phase = 0; phase < PHASES; phase++) {
    // Three seeds in a row have every kind of fault.
    const begin = FAULTS[(PHASES * seed + phase) % FAULTS.length]!
    const node = choices.oneOf(IDS)
    await history.endure(begin(site, node, choices), node)
    await history.untilWell()
  }
  await history.judge()
}

async function startSite(directory: string, network: TestNetwork): Promise<Site> {
  const clocks = new Map(IDS.map((id) => [id, new SettableClock(join(directory, `clock-${id}`))]))
  const secondDisks = new Map<number, SmallDisk>()
  for (const id of IDS) secondDisks.set(id, await SmallDisk.mount(join(directory, `second-${id}`), DISK_MEGABYTES))
  class TwoDisks extends Cluster {
    override settingsOf(id: number): NodeSettings {
      return { ...super.settingsOf(id), 'log.dirs': `${this.dataOf(id)},${secondDisks.get(id)!.path}/data` }
    }
  }
  const cluster = new TwoDisks(directory, {
    hostOf: network.hostOf,
    launch: (id) => ({ ...network.launch(id), ...clocks.get(id)!.launch, shards: 2 }),
    settings: {
      'min.insync.replicas': 2,
      'millrace.log.level': 'info',
      'millrace.journal.bytes': 16 << 20,
      'log.initial.task.delay.ms': 1000,
      'log.retention.check.interval.ms': 1000,
    },
  })
  return { cluster: await cluster.startAll(), network, clocks, secondDisks }
}

class FaultHistory {
  readonly #report: Report
  readonly #cluster: Cluster
  readonly #load: Load
  readonly #services: Services
  /** A restart begins a node's log anew. */
  #earlierLogs = ''

  constructor(report: Report, cluster: Cluster, load: Load, services: Services) {
    this.#report = report
    this.#cluster = cluster
    this.#load = load
    this.#services = services
  }

  get #progress(): [name: string, atMs: number][] {
    const produced = this.#load.partitions.map(({ name, acknowledgedMs }): [string, number] => [name, acknowledgedMs])
    return [...produced, ...this.#services.progressMs]
  }

  async untilWell(): Promise<void> {
    const sinceMs = performance.now()
    const stalled = () => this.#progress.flatMap(([name, atMs]) => (atMs > sinceMs ? [] : name))
    await until(() => stalled().length === 0, STALL_MS).catch(() => undefined)
    const ms = Math.round(performance.now() - sinceMs)
    this.#report.check(stalled().length === 0, `without a fault all goes on after ${ms} ms${listed(stalled())}`)
    await until(async () => (await statusOf(this.#cluster))?.isWell === true, 90_000, 'status says that all is well')
  }

  async endure(fault: Fault, node: number): Promise<void> {
    const { check, say } = this.#report
    say(`${fault.text}${fault.restarts ? ', and the node restarts' : ''}`)
    const restarted = fault.restarts ? sleep(RESTART_AFTER_MS).then(() => this.#restart(node)) : null
    const unexplained: string[] = []
    let longest = { name: '', ms: 0 }
    let judgedMs = 0
    for (const endMs = performance.now() + FAULT_MS; performance.now() < endMs; await sleep(250)) {
      const nowMs = performance.now()
      for (const [name, atMs] of this.#progress) if (nowMs - atMs > longest.ms) longest = { name, ms: nowMs - atMs }
      const stalled = this.#progress.flatMap(([name, atMs]) => (nowMs - atMs >= STALL_MS ? name : []))
      if (stalled.length === 0 || nowMs - judgedMs < STATUS_INTERVAL_MS) continue
      judgedMs = nowMs
      const status = await statusOf(this.#cluster)
      if (status === null || !fault.isNamedIn(status)) unexplained.push(`${stalled}: ${status?.problems.join(' | ')}`)
    }
    await restarted
    const wait = `the longest wait is ${Math.round(longest.ms)} ms, of ${longest.name}`
    check(unexplained.length === 0, `${wait}, and status explains each over 30 s${listed(unexplained)}`)
    if (fault.isAlwaysNamed) {
      const status = await statusOf(this.#cluster)
      check(status !== null && fault.isNamedIn(status), `status names it: ${status?.problems.join(' | ')}`)
    }
    fault.end()
  }

  async judge(): Promise<void> {
    const { check } = this.#report
    const services = this.#services
    await Promise.all([this.#load.stop(), services.stop()])
    const stored = await recordsOf(this.#cluster, 1, 'all')
    const acknowledged = this.#load.partitions.flatMap((each) => (each.topic === 'all' ? each.acknowledged : []))
    const values = acknowledged.map(({ value }) => value)
    const lacking = (wanted: readonly string[], got: ReadonlySet<unknown>) => wanted.filter((each) => !got.has(each))
    const gaps = () => ({
      'the log': lacking(values, new Set([...stored.values()].flat().map(([, value]) => value))),
      'the group': lacking(values, services.consumed),
      'the queue': lacking(values, services.worked),
      read_committed: lacking(services.committed, new Set(services.visible)),
    })
    await until(() => Object.values(gaps()).flat().length === 0, 2 * STALL_MS).catch(() => undefined)
    const counts = Object.entries(gaps()).map(([name, { length }]) => `${name} lacks ${length}`)
    const sent = `${values.length} records with acks=all and ${services.committed.length} transactions`
    check(Object.values(gaps()).flat().length === 0, `of ${sent}, ${counts.join(', ')}`)
    await services.close()

    const logs = this.#earlierLogs + this.#cluster.ids.map((id) => this.#cluster.processOf(id).log).join('')
    const untrue = logs.split('\n').filter((line) => /retention deleted|no coordinator will end/.test(line))
    check(untrue.length === 0, `no node has expired a record, or called a transaction hanging${listed(untrue)}`)
  }

  async #restart(node: number): Promise<void> {
    const before = this.#cluster.processOf(node)
    await this.#cluster.stop(node)
    this.#earlierLogs += before.log
    await this.#cluster.start(node)
  }
}
