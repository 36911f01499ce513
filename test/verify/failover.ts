// Does a cluster keep every acknowledged record and metadata change when nodes fail, and do clients hardly notice? It
// has three nodes with Kafka's default timeouts, three shards, small segments and small journals. Topics have
// replication factor 3 and min.insync.replicas=2. Idempotent producers with acks=all behave as Kafka's Java client, and
// admin clients change other topics.
//
//   npm run verify -- failover [--only PART,…] [--kills 100] [--rounds 10] [--cuts 50] [--minutes 20] [--seed N]
//     [--small] [--keep]
//
//   kill     kill -9 of a leader; every third one is also the active controller
//   restart  a rolling restart with controlled shutdowns
//   pause    a node is suspended for longer than its session timeout
//   divide   network partitions between nodes, in both directions and in one, while clients reach all nodes (needs
//            root)
//   slow     a node is suspended every other second
//   full     the disk of a node is full (needs root)
//   power    all nodes have a power cut within 10 ms, on separate file systems (needs root)
//   busy     six busy processes compete for the cores: no fencing, no election and no ISR change
//   loaded   producers send as fast as they can: no election
//
// `--small` runs the first two.
import { spawn } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { seededFractions } from '../kit/random.ts'
import { BULK_SETTINGS, startBulk } from './failover/bulk.ts'
import { withDisks } from './failover/disks.ts'
import { Gaps, percentile, summary } from './failover/gaps.ts'
import { NODES, ORDERS, World } from './failover/world.ts'
import { waitFor } from './lib/cluster-admin.ts'
import { cutTogether, fillDisk } from './lib/loop-disk.ts'
import { runParts } from './lib/parts.ts'
import { currentNetwork, inNetwork } from './lib/test-network.ts'
import { megabytes, type Report, requireRoot, SEED_OPTION, verify } from './lib/verify.ts'

const ELECTION_MS_MAX = 1500
const PAUSE_MS = 30_000
const DISK_BYTES = 400 << 20
const FULL_GAP_MS_MAX = 10_000
const POWER_CUT_WITHIN_MS = 10
const BUSY_PROCESSES = 6
/** A busy process exits by itself after the given seconds. */
const SPIN = 'const end = Date.now() + process.argv[1] * 1000; while (Date.now() < end);'
const OS = { name: 'os', isLossy: true, configs: { 'min.insync.replicas': 2, 'millrace.durability': 'os' } }

const options = {
  only: { type: 'string' },
  kills: { type: 'string', default: '100' },
  rounds: { type: 'string', default: '10' },
  cuts: { type: 'string', default: '50' },
  minutes: { type: 'string', default: '20' },
  seed: SEED_OPTION,
} as const

await verify('failover', options, async ({ small, seed, ...flags }, report) => {
  const random = seededFractions(Number(seed))
  const size = (smallSize: number, fullSize: number | string) => (small ? smallSize : Number(fullSize))
  const steadySeconds = size(4, 60 * Number(flags.minutes))
  const only = flags.only ?? (small ? 'kill,restart' : undefined)
  await runParts({ kill, restart, pause, divide, slow, full, power, busy, loaded }, only, report)

  /** Chooses the active controller, or one of the other nodes. */
  async function victim(world: World, isController: boolean) {
    const { leaderId, leaderEpoch } = await world.quorum()
    const id = isController ? leaderId : ((leaderId + Math.floor(random() * (NODES - 1))) % NODES) + 1
    return { id, leaderEpoch, role: isController ? 'the active controller' : 'a standby controller' }
  }

  async function kill(report: Report) {
    const world = await World.begin(report, random, { hasAdmins: true })
    const gaps = new Gaps(world)
    const electionsMs: number[] = []
    for (let i = 0; i < size(3, flags.kills); i++) {
      const isController = i % 3 === 0
      const { id, leaderEpoch } = await victim(world, isController)
      await gaps.bounce(id, async () => {
        const killedMs = performance.now()
        await world.cluster.kill(id)
        if (isController) await world.quorum(leaderEpoch).then(() => electionsMs.push(performance.now() - killedMs))
      })
      await sleep(random() * 500)
    }
    gaps.check(report, { 50: 1000, 99: 2500 })
    const claim = `a new active controller: ${summary(electionsMs)} (limit ${ELECTION_MS_MAX} ms for p99)`
    report.check(percentile(electionsMs, 99) <= ELECTION_MS_MAX, claim)
    await world.end()
  }

  async function restart(report: Report) {
    const world = await World.begin(report, random)
    const gaps = new Gaps(world)
    for (let round = 0; round < size(1, flags.rounds); round++)
      for (const id of world.cluster.ids) await gaps.bounce(id, () => world.cluster.stop(id))
    gaps.check(report, { 99: 200 })
    await world.end()
  }

  async function pause(report: Report) {
    const world = await World.begin(report, random, { hasAdmins: true })
    for (let i = 0; i < size(1, 6); i++) {
      const { id, role } = await victim(world, i % 2 === 0)
      const isReplaced = async () => (await world.partitions()).every(({ leaderId }) => leaderId !== id && leaderId > 0)
      await world.whileSuspended(id, async () => {
        const startedMs = performance.now()
        await (small ? waitFor('other leaders', isReplaced) : sleep(PAUSE_MS))
        const isInTime = !small || performance.now() - startedMs < PAUSE_MS
        const holds = isInTime && (await isReplaced()) && (await world.controller()) !== id
        report.check(holds, `node ${id}, ${role}, is suspended: others lead the quorum and all partitions`)
      })
      await world.recover()
      await world.electPreferredLeaders()
    }
    await world.end()
  }

  async function divide(report: Report) {
    const network = currentNetwork()
    if (network === null) {
      requireRoot('it creates network namespaces')
      const parameters = [process.argv[1]!, '--only', 'divide', '--seed', seed, ...(small ? ['--small'] : [])]
      return report.check((await inNetwork(NODES, parameters)) === 0, 'the cluster survives network partitions')
    }
    const world = await World.begin(report, random, { network, hasAdmins: true })
    for (let i = 0; i < size(3, 12); i++) {
      const isController = i % 2 === 0
      const { id, leaderEpoch, role } = await victim(world, isController)
      const direction = (['both', 'received', 'sent'] as const)[i % 3]!
      const others = world.cluster.ids.filter((each) => each !== id)
      // Some partitions end before the session of the node expires.
      const durationMs = size(2000, 4000 + random() * 12_000)
      network.cut(id, others, direction)
      await Promise.all([sleep(durationMs), isController && world.quorum(leaderEpoch)])
      network.heal(id)
      report.say(`node ${id}, ${role}, was isolated for ${(durationMs / 1000).toFixed(1)} s or more (${direction})`)
      await world.recover()
      await world.electPreferredLeaders()
    }
    await world.end()
  }

  /** This checks the sessions. The balancer would take such a node's leaderships on purpose: see `verify balance`. */
  async function slow(report: Report) {
    const world = await World.begin(report, random, { settings: { 'millrace.balance.mode': 'plan' } })
    const before = await leaderEpochs(world)
    const id = 1 + Math.floor(random() * NODES)
    world.beginGap()
    for (let i = 0; i < size(2, 30); i++) {
      await world.whileSuspended(id, () => sleep(1000))
      await sleep(1000)
    }
    await world.recover()
    report.check((await leaderEpochs(world)) === before, `node ${id} ran every other second, and no leader has changed`)
    report.say(`producers waited ${world.longestGapMs.toFixed(0)} ms at most`)
    await world.end()
  }

  function full(report: Report) {
    return withDisks(report.directory, [1], DISK_BYTES, async ([disk]) => {
      const world = await World.begin(report, random)
      const filler = join(disk!.path, 'filler')
      for (let i = 0; i < size(1, 3); i++) {
        for (let id = await world.controller(); i % 2 === 0 && id !== 1; id = await world.controller()) {
          await world.cluster.stop(id)
          await world.cluster.start(id)
          await world.untilInSync()
        }
        const role = (await world.controller()) === 1 ? 'the active controller' : 'a standby controller'
        world.beginGap()
        fillDisk(filler)
        await sleep(size(FULL_GAP_MS_MAX, 40_000))
        const gapMs = world.longestGapMs
        rmSync(filler)
        await world.recover()
        const gap = `producers waited ${gapMs.toFixed(0)} ms (limit ${FULL_GAP_MS_MAX} ms)`
        report.check(gapMs <= FULL_GAP_MS_MAX, `the disk of node 1, ${role}, was full: ${gap}`)
        await world.electPreferredLeaders()
      }
      await world.end()
    })
  }

  function power(report: Report) {
    return withDisks(report.directory, [1, 2, 3], DISK_BYTES, async (disks) => {
      const world = await World.begin(report, random, { topics: [ORDERS, OS], intervalMs: 0, hasAdmins: true })
      const { cluster, producers } = world
      const acknowledged = () => producers.reduce((sum, each) => sum + each.acknowledgedCount, 0)
      const before = acknowledged()
      await sleep(1000)
      const rate = acknowledged() - before
      for (const producer of producers) producer.intervalMs = (2000 * producers.length) / rate
      report.say(`producers reach ${rate} batches a second, and continue at half of that`)
      const cuts = size(2, flags.cuts)
      let unclean = 0
      for (let i = 0; i < cuts; i++) {
        await sleep(500 + random() * size(500, 2000))
        const delaysMs = disks.map(() => random() * POWER_CUT_WITHIN_MS)
        cutTogether(disks, delaysMs)
        await cluster.close()
        for (const disk of disks) await disk.unmount().then(() => disk.mount())
        await Promise.all(cluster.ids.map((id) => cluster.start(id)))
        await world.recover()
        await world.quorum()
        unclean += world.logLines(/leader that may lack acknowledged records.*orders-/).length
        await world.electPreferredLeaders()
      }
      report.check(unclean === 0, `${cuts} power cuts brought ${unclean} unclean elections for a durable topic`)
      await world.end()
    })
  }

  async function busy(report: Report) {
    const world = await World.begin(report, random, { intervalMs: 50 })
    const before = await leaderEpochs(world)
    const spin = () => spawn(process.execPath, ['-e', SPIN, `${steadySeconds}`], { stdio: 'ignore' })
    const children = Array.from({ length: BUSY_PROCESSES }, spin)
    const killChildren = () => children.filter((child) => child.kill('SIGKILL'))
    process.once('exit', killChildren)
    await checkNoElection(world, report).finally(killChildren)
    report.check((await leaderEpochs(world)) === before, 'no partition has another leader')
    const changes = world.logLines(/the ISR has changed|process of a broker has ended/).length
    report.check(changes === 0, `${changes} ISR changes and fenced brokers`)
    await world.end()
  }

  async function loaded(report: Report) {
    const world = await World.begin(report, random, { settings: BULK_SETTINGS, hasAdmins: true })
    const stopBulk = await startBulk(world.cluster, random, { intervalMs: 0, valueBytesMax: 500 })
    await checkNoElection(world, report)
    report.say(`${megabytes(await stopBulk())} were produced with acks=1`)
    await world.end()
  }

  async function checkNoElection(world: World, { check }: Report) {
    const { leaderEpoch } = await world.quorum()
    await sleep(steadySeconds * 1000)
    check((await world.quorum()).leaderEpoch === leaderEpoch, `no controller election in ${steadySeconds} s`)
  }
})

async function leaderEpochs(world: World): Promise<string> {
  return `${(await world.partitions()).map(({ name, leaderEpoch }) => `${name}:${leaderEpoch}`).sort()}`
}
