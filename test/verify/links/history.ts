// One history: a seed cuts and heals the links of a cluster under load.
import { setTimeout as sleep } from 'node:timers/promises'
import { type Cluster, startCluster } from '../../kit/cluster.ts'
import { seededFractions } from '../../kit/random.ts'
import { until } from '../../kit/until.ts'
import { Choices } from '../lib/choices.ts'
import { createTopic, recordsOf, rotations, untilInSync } from '../lib/cluster-admin.ts'
import { listed } from '../lib/parts.ts'
import { HUB_HOST, type TestNetwork } from '../lib/test-network.ts'
import type { Report } from '../lib/verify.ts'
import { applyCuts, breaks, type Cut, chooseCuts, textOf } from './cuts.ts'
import { Load, TOPICS } from './load.ts'
import { statusOf } from './status.ts'

const PHASES = 3
const STALL_MS = 30_000
/** The links and the partitions get this long to recover after a cut has ended. */
const RECOVERY_MS = 15_000
const STATUS_INTERVAL_MS = 5000
/** A broker that has acknowledged a record is fenced within this time, if that record is to be lost. */
const FENCING_MS_MAX = 120_000

export async function playHistory(
  report: Report,
  network: TestNetwork,
  nodeCount: number,
  seed: number,
): Promise<void> {
  const ids = Array.from({ length: nodeCount }, (_, i) => i + 1)
  const cluster = await startCluster(report.directory, {
    ids,
    hostOf: network.hostOf,
    launch: (id) => ({ ...network.launch(id), shards: 2 }),
    rolesOf: (id) => (id <= 3 ? 'broker,controller' : 'broker'),
    settings: { 'min.insync.replicas': 2, 'millrace.log.level': 'info' },
  })
  const replicas = rotations(ids).map((order) => order.slice(0, 3))
  for (const topic of Object.keys(TOPICS)) await createTopic(cluster, 1, topic, replicas)
  await untilInSync(cluster, 1, Object.keys(TOPICS))

  const history = new History(report, network, cluster)
  await history.play(new Choices(seededFractions(seed)))
  await history.judge()
}

class History {
  readonly #report: Report
  readonly #network: TestNetwork
  readonly #cluster: Cluster
  readonly #load: Load
  readonly #wrongVerdicts: string[] = []
  #cuts: readonly Cut[] = []
  #healed: { readonly cut: Cut; readonly atMs: number }[] = []
  #verdictCount = 0

  constructor(report: Report, network: TestNetwork, cluster: Cluster) {
    this.#report = report
    this.#network = network
    this.#cluster = cluster
    this.#load = new Load(cluster)
  }

  async play(choices: Choices): Promise<void> {
    await this.#untilAllTakeRecords()
    for (let phase = 0; phase < PHASES; phase++) {
      const kept = choices.oneOf([[], this.#cuts, this.#cuts.filter(() => choices.chance(0.5))])
      const added = Array.from({ length: 1 + choices.below(2) }, () => chooseCuts(choices, this.#cluster.ids))
      const durationMs = choices.chance(0.6) ? STALL_MS + 6000 : 3000 + choices.below(17_000)
      this.#setCuts([...kept, ...added.flat()])
      this.#report.say(`${(durationMs / 1000).toFixed(0)} s: ${this.#cuts.map(textOf).join(', ')}`)
      await this.#watchFor(durationMs)
    }
    this.#setCuts([])
    const healedMs = performance.now()
    await this.#untilAllTakeRecords()
    const recoveryMs = Math.round(performance.now() - healedMs)
    this.#report.check(recoveryMs <= RECOVERY_MS, `all partitions take records ${recoveryMs} ms after the last cut`)
    await this.#load.stop()
    await until(async () => (await statusOf(this.#cluster))?.isWell === true, 90_000, 'status says that all is well')
  }

  async judge(): Promise<void> {
    const { check } = this.#report
    const claim = `status has named a cut link in each of ${this.#verdictCount} stalls, and no other link`
    check(this.#wrongVerdicts.length === 0, `${claim}${listed(this.#wrongVerdicts)}`)

    const all = await this.#recordsOf('all')
    check(all.lost.length === 0, `acks=all: ${all.lost.length} of ${all.count} records are lost`)
    const one = await this.#recordsOf('one')
    const late = one.lost.filter(({ hadSuccessor }) => hadSuccessor)
    check(
      late.length === 0,
      `acks=1: ${one.lost.length} of ${one.count} are lost, ${late.length} sent after an election`,
    )
    const logs = this.#cluster.ids.map((id) => this.#cluster.processOf(id).log).join('\n')
    const dropped = [...logs.matchAll(/"level":"warn".*"droppedCount":(\d+)/g)].reduce(
      (sum, [, count]) => sum + Number(count),
      0,
    )
    check(dropped >= one.lost.length, `the nodes have warned of ${dropped} dropped records`)
    const unfenced = one.lost.filter(({ broker, sentMs }) => {
      return !this.#load.fencedMs.get(broker)?.some((atMs) => atMs > sentMs && atMs < sentMs + FENCING_MS_MAX)
    })
    check(unfenced.length === 0, `${unfenced.length} records are lost although their leader was not fenced`)
  }

  async #recordsOf(topic: keyof typeof TOPICS) {
    const stored = await recordsOf(this.#cluster, 1, topic)
    const values = new Set([...stored.values()].flat().map(([, value]) => value))
    const acknowledged = this.#load.partitions.flatMap((each) => (each.topic === topic ? each.acknowledged : []))
    return { count: acknowledged.length, lost: acknowledged.filter(({ value }) => !values.has(value)) }
  }

  #setCuts(cuts: readonly Cut[]): void {
    const atMs = performance.now()
    this.#healed.push(...this.#cuts.filter((cut) => !cuts.includes(cut)).map((cut) => ({ cut, atMs })))
    this.#cuts = cuts
    applyCuts(this.#network, this.#cluster, cuts)
  }

  #untilAllTakeRecords(): Promise<void> {
    const sinceMs = performance.now()
    const haveAllTaken = () => this.#load.partitions.every(({ acknowledgedMs }) => acknowledgedMs > sinceMs)
    return until(haveAllTaken, 60_000, 'every partition takes a record')
  }

  async #watchFor(durationMs: number): Promise<void> {
    let judgedMs = 0
    for (const endMs = performance.now() + durationMs; performance.now() < endMs; await sleep(250)) {
      const nowMs = performance.now()
      const stalled = this.#load.partitions.filter(({ acknowledgedMs }) => nowMs - acknowledgedMs >= STALL_MS)
      const isRecovering = this.#healed.some(({ atMs }) => nowMs - atMs < RECOVERY_MS)
      if (stalled.length === 0 || isRecovering || nowMs - judgedMs < STATUS_INTERVAL_MS) continue
      judgedMs = nowMs
      await this.#judgeStatus(stalled.map(({ name }) => name))
    }
  }

  async #judgeStatus(stalled: readonly string[]): Promise<void> {
    const status = await statusOf(this.#cluster)
    const silent = status?.nodes.filter(({ state }) => state === 'unreachable' || state === 'fenced') ?? []
    const isCut = (from: number, to: number, role: string) => this.#cuts.some((cut) => breaks(cut, from, to, role))
    const links = status?.brokenLinks ?? []
    const namesClients = silent.some(({ node }) => {
      return (
        isCut(HUB_HOST, node, 'broker') && status?.problems.some((line) => line.includes(this.#cluster.addressOf(node)))
      )
    })
    const isRight = (links.length > 0 || namesClients) && links.every(({ from, to, role }) => isCut(from, to, role))
    this.#verdictCount++
    if (status?.isWell !== false || !isRight) this.#wrongVerdicts.push(`${stalled}: ${status?.problems.join(' | ')}`)
  }
}
