// Does a large cluster lose nothing when nodes fail, and do its producers wait no longer than those of a small one? It
// has 24 brokers with default settings, of which three are controllers. Idempotent producers with acks=all write to
// 24 partitions, and 1,000 other partitions stay idle. Three nodes of the last release have the same load and the same
// faults first, and give the waits to compare with.
//
// All brokers share one machine, and a load that fills its cores would measure the machine. So a partition gets a
// record every five seconds, and only three partitions of the next victim get ten a second.
//
//   npm run verify -- large-cluster [--brokers 24] [--seed N] [--small] [--keep]     needs a clone with its history
//
//   kill     kill -9 of the active controller, and of other nodes
//   freeze   the same nodes are suspended until their partitions have other leaders and smaller ISRs
//            (or, once each, for longer than their session)
//   restart  a rolling restart of all nodes
import { mkdirSync } from 'node:fs'
import { constants, setPriority } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { produceRecords } from '../../src/client/records.ts'
import { createTopics } from '../kit/admin.ts'
import type { Cluster } from '../kit/cluster.ts'
import { seededFractions } from '../kit/random.ts'
import type { Producer } from './failover/producer.ts'
import { RECOVERY_MS_MAX, World } from './failover/world.ts'
import { leadersBy, untilInSync, waitFor } from './lib/cluster-admin.ts'
import { installRelease, LAST_RELEASE } from './lib/releases.ts'
import { type Report, SEED_OPTION, verify } from './lib/verify.ts'

const CONTROLLERS = 3
const LONGER_MS_MAX = 1000
/** A wait depends on when the last heartbeat was, and on who is elected. So each fault comes several times. */
const REPEATS = 4
const HEARTBEAT_MS = 2000
/** This outlasts an election and a session. Producers wait for a frozen leader all that time, as Java's would. */
const LONG_FREEZE_MS = 15_000
/** The high watermark of a partition may wait for a lost follower, so its wait can begin after the fault. */
const SETTLE_MS = 500
const IDLE = 'idle'
const INTERVAL_MS = 5000
const VICTIM_INTERVAL_MS = 100
/** The brokers get this long to finish their start before the load begins. It was chosen, not measured. */
const QUIET_MS = 10_000
/** The first records are the most expensive, so the brokers get them one after the other. */
const STAGGER_MS = 400
/** A frozen broker is marked as slow, and then stays out of the ISRs for this long after it has resumed. */
const SLOW_MARK_MS = 10_000

type LongestWaits = Map<string, number>

const options = {
  brokers: { type: 'string', default: '24' },
  seed: SEED_OPTION,
} as const

await verify('large-cluster', options, async ({ small, seed, ...flags }, report) => {
  const random = seededFractions(Number(seed))
  const brokers = small ? 5 : Number(flags.brokers)

  // The few faults of a small run would say nothing about the longest waits.
  const before = small ? null : await play('three nodes of the last release', 3, installRelease(LAST_RELEASE.commit))
  const waits = await play(`${brokers} brokers`, brokers)
  for (const [fault, beforeMs] of before ?? []) {
    const ms = waits.get(fault)!
    const claim = `${fault}: the longest wait is ${ms.toFixed(0)} ms, against ${beforeMs.toFixed(0)} ms on three nodes`
    report.check(ms <= beforeMs + LONGER_MS_MAX, claim)
  }

  async function play(name: string, nodeCount: number, release?: string): Promise<LongestWaits> {
    report.say(name)
    const world = await begin(
      { ...report, directory: join(report.directory, `${nodeCount}-nodes`) },
      nodeCount,
      release,
    )
    const { cluster } = world
    const longest: LongestWaits = new Map()
    let busy: Producer[] = []
    const suffer = async (fault: string, id: number, action: () => Promise<void>) => {
      preferVoters(cluster)
      busy = await focusLoad(world, id)
      await sleep(SETTLE_MS + random() * HEARTBEAT_MS)
      world.beginGap()
      await action()
      await world.recover(busy)
      await untilInSync(cluster, id, [IDLE])
      await world.electPreferredLeaders()
      await sleep(SETTLE_MS)
      await world.untilAcknowledged(busy)
      const waitsMs = world.producers.map(({ gapMs, intervalMs }) => gapMs - intervalMs)
      report.say(`${fault}, node ${id}: ${Math.max(...waitsMs).toFixed(0)} ms`)
      longest.set(fault, Math.max(longest.get(fault) ?? 0, ...waitsMs))
    }
    const bounce = async (id: number, bringDown: () => Promise<void>) => {
      await bringDown()
      await sleep(SETTLE_MS)
      await world.untilAcknowledged(busy, id)
      await cluster.start(id)
    }

    for (let round = 0; round < (small ? 1 : 2 * REPEATS); round++) {
      const isController = round % 2 === 1
      const role = isController ? 'the active controller' : 'another node'
      const killed = await victim(world, isController)
      await suffer(`kill of ${role}`, killed, () => bounce(killed, () => cluster.kill(killed)))
      const frozen = await victim(world, isController)
      await suffer(`freeze of ${role}`, frozen, () => world.whileSuspended(frozen, () => untilReplaced(world, frozen)))
    }
    for (const isController of small ? [] : [false, true]) {
      const frozen = await victim(world, isController)
      await suffer('long freeze', frozen, () => world.whileSuspended(frozen, () => sleep(LONG_FREEZE_MS)))
    }
    for (const id of small ? cluster.ids.slice(0, 1) : cluster.ids) {
      await suffer('rolling restart', id, () => bounce(id, () => cluster.stop(id)))
    }

    for (const [fault, ms] of longest) report.say(`${fault}: the longest wait is ${ms.toFixed(0)} ms`)
    await world.end(SLOW_MARK_MS + RECOVERY_MS_MAX)
    await writeToIdlePartitions(world)
    await cluster.close()
    return longest
  }

  async function begin(own: Report, nodeCount: number, release?: string): Promise<World> {
    mkdirSync(own.directory)
    const build = release === undefined ? {} : { release }
    const cluster = {
      ...build,
      ids: Array.from({ length: nodeCount }, (_, index) => index + 1),
      rolesOf: (id: number) => (id <= CONTROLLERS ? 'broker,controller' : 'broker'),
      launch: () => ({ ...build, shards: null }),
    }
    const load = { partitions: brokers, intervalMs: INTERVAL_MS, staggerMs: STAGGER_MS }
    return World.begin(own, random, { cluster, ...load, prepare: createIdle })
  }

  /** Leaders remember the stalls that they see under load, so the load begins when the machine is quiet again. */
  async function createIdle(cluster: Cluster): Promise<void> {
    const idle = { name: IDLE, partitions: small ? 20 : 1000, replicationFactor: 3 }
    await cluster.withClient(1, (client) => createTopics(client, [idle]))
    await untilInSync(cluster, 1, [IDLE])
    await sleep(small ? 0 : QUIET_MS)
  }

  /**
   * The control threads of all brokers react to an election at once. On hosts of their own they would take no CPU from
   * the voters. On Linux, the priority of a process is that of its main thread alone.
   */
  function preferVoters(cluster: Cluster): void {
    for (const id of cluster.running) {
      if (id > CONTROLLERS) setPriority(cluster.processOf(id).pid, constants.priority.PRIORITY_BELOW_NORMAL)
    }
  }

  /** Resolves to the producers that are busy now: of one partition that the node leads, and of two that it follows. */
  async function focusLoad(world: World, id: number): Promise<Producer[]> {
    const partitions = (await world.partitions()).filter(({ replicaNodes }) => replicaNodes.includes(id))
    const led = partitions.filter(({ leaderId }) => leaderId === id).slice(0, 1)
    const followed = partitions.filter(({ leaderId }) => leaderId !== id).slice(0, 2)
    const names = [...led, ...followed].map(({ name }) => name)

    for (const producer of world.producers) {
      const intervalMs = names.includes(producer.name) ? VICTIM_INTERVAL_MS : INTERVAL_MS
      if (producer.intervalMs !== intervalMs) producer.setInterval(intervalMs)
    }
    return world.producers.filter(({ name }) => names.includes(name))
  }

  async function victim(world: World, isController: boolean): Promise<number> {
    const controller = await world.controller()
    const others = world.cluster.ids.filter((id) => id !== controller)
    return isController ? controller : others[Math.floor(random() * others.length)]!
  }

  async function untilReplaced(world: World, id: number): Promise<void> {
    const isReplaced = async () =>
      (await world.partitions()).every(({ leaderId, isrNodes }) => leaderId > 0 && !isrNodes.includes(id))
    await waitFor(`node ${id} has left all ISRs`, isReplaced)
  }

  /** Each write waits for the whole ISR, so it shows that both followers still listen to their idle partition. */
  async function writeToIdlePartitions({ cluster }: World): Promise<void> {
    const leaders = await leadersBy(cluster, 1, IDLE)
    let longestMs = 0
    for (const [partition, leader] of leaders.entries()) {
      const startedMs = performance.now()
      await cluster.withClient(leader, (client) => produceRecords(client, IDLE, partition, [{ value: 'first' }]))
      longestMs = Math.max(longestMs, performance.now() - startedMs)
    }
    const claim = `the first records of ${leaders.length} idle partitions took at most ${longestMs.toFixed(0)} ms each`
    report.check(longestMs <= 5000, claim)
  }
})
