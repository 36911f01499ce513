// Do clients hardly notice when nodes fail, and is nothing lost? Three processes with Kafka's default times, three shards, small segments
// and small journals; topics with three replicas and min.insync.replicas=2; producers with acks=all, idempotent, that behave as Apache
// Kafka's Java client; the history checker on.
//
//   node scripts/verify/failover.mjs [--only <part>] [--kills 100] [--rounds 10] [--cuts 50] [--minutes 20] [--seed N] [--small] [--keep]
//
//   kill     kill -9 of a node that leads partitions; every third time it is the active controller, too
//   restart  controlled shutdowns, one node after the other
//   pause    a node stands still for 30 seconds
//   divide   nodes that do not hear each other, both ways and one way, while clients hear all of them (needs root)
//   slow     a follower that stands still every other second
//   full     a node whose disk is full (needs root)
//   power    all three lose their power within 10 ms, on filesystems of their own (needs root)
//   busy     six busy processes beside them: nobody is fenced, nobody elected, no replica leaves the ISR
import { mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { beBusy } from './failover/busy.mjs'
import { Gaps } from './failover/gaps.mjs'
import { NODES, World } from './failover/world.mjs'
import { killBrokers } from './lib/broker.mjs'
import { cutTogether, LoopDisk, loopDisksMissing, takeTheRest } from './lib/loop-disk.mjs'
import { currentNetwork, inNetwork, networksMissing } from './lib/test-network.ts'
import { seededRandom, verify } from './lib/verify.mjs'

const PAUSE_MS = 30_000
/** Longer than a broker's session, so that others lead in its place. */
const PAUSE_MS_SMALL = 12_000
const DIVISIONS = 12
const SLOW_MS = 60_000
const DISK_BYTES = 400 << 20
const FULL_GAP_MS_MAX = 10_000
const CUT_WITHIN_MS = 10
const BUSY_PROCESSES = 6
const ORDERS = { name: 'orders', configs: { 'min.insync.replicas': 2 } }
const OS = { name: 'os', isLossy: true, configs: { 'min.insync.replicas': 2, 'millrace.durability': 'os' } }

const options = {
  only: { type: 'string' },
  kills: { type: 'string', default: '100' },
  rounds: { type: 'string', default: '10' },
  cuts: { type: 'string', default: '50' },
  minutes: { type: 'string', default: '20' },
  seed: { type: 'string', default: `${Date.now() % 1_000_000}` },
}

await verify('failover', options, async (values, report) => {
  const { directory, check, say } = report
  const random = seededRandom(Number(values.seed))
  const oneOf = (items) => items[Math.floor(random() * items.length)]
  say(`seed ${values.seed}`)
  const parts = { kill, restart, pause, divide, slow, full, power, busy }
  if (values.only !== undefined && parts[values.only] === undefined) throw new Error(`there is no part ${values.only}`)
  for (const [name, part] of Object.entries(parts)) {
    if (values.only !== undefined && values.only !== name) continue
    say(name)
    const home = join(directory, name)
    mkdirSync(home)
    await part(home)
    await killBrokers()
  }

  async function kill(home) {
    const world = await World.begin(home, report, random)
    const { cluster } = world
    const gaps = new Gaps(report)
    const heals = []
    const kills = values.small ? 6 : Number(values.kills)
    for (let i = 0; i < kills; i++) {
      const controller = await world.controller()
      const isController = i % 3 === 0
      const id = isController ? controller : oneOf(cluster.ids.filter((each) => each !== controller))
      await gaps.during(world, id, isController ? 'the active controller' : 'no controller', () => cluster.kill(id))
      await cluster.start(id)
      await world.heal(heals)
      await gaps.balance(world)
      await sleep(random() * 500)
    }
    gaps.check(`kill -9 of a leader`, { p50: 1000, p99: 2500 })
    world.checkFull(heals)
    await world.end()
  }

  async function restart(home) {
    const world = await World.begin(home, report, random)
    const { cluster } = world
    const gaps = new Gaps(report)
    const heals = []
    for (let round = 0; round < (values.small ? 2 : Number(values.rounds)); round++) {
      for (const id of cluster.ids) {
        const isController = id === (await world.controller())
        await gaps.during(world, id, isController ? 'the active controller' : 'no controller', () => cluster.stop(id))
        await cluster.start(id)
        await world.heal(heals)
        await gaps.balance(world)
      }
    }
    gaps.check('a controlled shutdown', { p99: 200 })
    world.checkFull(heals)
    await world.end()
  }

  async function pause(home) {
    const world = await World.begin(home, report, random)
    const { cluster } = world
    const heals = []
    for (let i = 0; i < (values.small ? 2 : 6); i++) {
      const controller = await world.controller()
      const id = i % 2 === 0 ? controller : oneOf(cluster.ids.filter((each) => each !== controller))
      world.silent.add(id)
      cluster.processOf(id).signal('SIGSTOP')
      await sleep(values.small ? PAUSE_MS_SMALL : PAUSE_MS)
      const led = (await world.partitions()).filter(({ leaderId }) => leaderId === id || leaderId < 0)
      check(led.length === 0, `node ${id} stands still, and others lead all of its partitions`)
      cluster.processOf(id).signal('SIGCONT')
      world.silent.delete(id)
      await world.heal(heals)
      await world.untilAnswered(world.producers)
      await world.balance()
    }
    world.checkFull(heals)
    await world.end()
  }

  async function divide(home) {
    const network = currentNetwork()
    if (network === null) {
      const missing = networksMissing()
      if (missing !== null) return say(`left out: ${missing}`)
      const small = values.small ? ['--small'] : []
      const code = await inNetwork(NODES, [process.argv[1], '--only', 'divide', '--seed', values.seed, ...small])
      return check(code === 0, 'a cluster whose nodes do not always hear each other keeps its promises')
    }
    const world = await World.begin(home, report, random, { network })
    const { cluster } = world
    const heals = []
    for (let i = 0; i < (values.small ? 3 : DIVISIONS); i++) {
      const controller = await world.controller()
      const id = i % 2 === 0 ? controller : oneOf(cluster.ids.filter((each) => each !== controller))
      const direction = ['both', 'received', 'sent'][i % 3]
      const others = cluster.ids.filter((each) => each !== id)
      network.cut(id, others, direction)
      // Some are over before the session of the node is.
      const lastsMs = 4000 + random() * 12_000
      await sleep(lastsMs)
      network.heal(id)
      const role = id === controller ? 'the active controller' : 'no controller'
      say(`node ${id}, ${role}, was cut off for ${(lastsMs / 1000).toFixed(1)} s (${direction})`)
      await world.heal(heals)
      await world.untilAnswered(world.producers)
      await world.balance()
    }
    world.checkFull(heals)
    await world.end()
  }

  async function slow(home) {
    const world = await World.begin(home, report, random)
    const { cluster } = world
    const before = await world.partitions()
    const id = oneOf(cluster.ids)
    const endMs = performance.now() + (values.small ? 10_000 : SLOW_MS)
    for (const producer of world.producers) producer.beginGap()
    while (performance.now() < endMs) {
      world.silent.add(id)
      cluster.processOf(id).signal('SIGSTOP')
      await sleep(1000)
      cluster.processOf(id).signal('SIGCONT')
      world.silent.delete(id)
      await sleep(1000)
    }
    const heals = []
    await world.heal(heals)
    const after = await world.partitions()
    check(sameLeaders(before, after), `node ${id} stood still every other second, and no partition has another leader`)
    say(`producers waited ${Math.max(...world.producers.map(({ gapMs }) => gapMs)).toFixed(0)} ms at most`)
    world.checkFull(heals)
    await world.end()
  }

  async function full(home) {
    const missing = loopDisksMissing()
    if (missing !== null) return say(`left out: ${missing}`)
    const disks = disksFor(home, [1])
    const filler = join(disks[0].path, 'of-somebody-else')
    try {
      const world = await World.begin(home, report, random)
      const heals = []
      for (let i = 0; i < (values.small ? 1 : 3); i++) {
        if (i % 2 === 0) await world.moveController(1)
        const role = (await world.controller()) === 1 ? 'the active controller' : 'no controller'
        for (const producer of world.producers) producer.beginGap()
        takeTheRest(filler)
        await sleep(values.small ? 10_000 : 40_000)
        const waitedMs = Math.max(...world.producers.map(({ gapMs }) => gapMs))
        rmSync(filler)
        await world.heal(heals)
        await world.untilAnswered(world.producers)
        check(
          waitedMs <= FULL_GAP_MS_MAX,
          `the disk of node 1, ${role}, was full: producers waited ${waitedMs.toFixed(0)} ms at most (10 s)`,
        )
        await world.balance()
      }
      world.checkFull(heals)
      await world.end()
    } finally {
      await killBrokers()
      for (const disk of disks) await disk.remove()
    }
  }

  async function power(home) {
    const missing = loopDisksMissing()
    if (missing !== null) return say(`left out: ${missing}`)
    const disks = disksFor(home, [1, 2, 3])
    try {
      const world = await World.begin(home, report, random, { topics: [ORDERS, OS], pauseMs: 0 })
      const { cluster } = world
      await world.runAtHalf()
      const heals = []
      const elections = []
      const cuts = values.small ? 3 : Number(values.cuts)
      for (let i = 0; i < cuts; i++) {
        await sleep(500 + random() * 2000)
        cutTogether(
          disks,
          disks.map(() => random() * CUT_WITHIN_MS),
        )
        await Promise.all(cluster.ids.map((id) => cluster.kill(id)))
        for (const disk of disks) {
          await disk.unmount()
          disk.mount()
        }
        await Promise.all(cluster.ids.map((id) => cluster.start(id)))
        await world.heal(heals)
        await world.untilAnswered(world.producers)
        elections.push(...world.logLines(/leader that may lack acknowledged records/))
        await world.balance()
      }
      const unclean = elections.filter((line) => line.includes(`${ORDERS.name}-`))
      check(unclean.length === 0, `${unclean.length} unclean elections for a durable topic`)
      say(`${cuts} times without power, and every partition had a leader again`)
      world.checkFull(heals)
      await world.end()
    } finally {
      await killBrokers()
      for (const disk of disks) await disk.remove()
    }
  }

  async function busy(home) {
    const minutes = values.small ? 0.5 : Number(values.minutes)
    const world = await World.begin(home, report, random, { pauseMs: 50 })
    const before = await world.partitions()
    const { leaderEpoch } = await world.quorum()
    const rest = beBusy(BUSY_PROCESSES, minutes * 60 + 60)
    try {
      await sleep(minutes * 60_000)
    } finally {
      await rest()
    }
    const after = await world.partitions()
    const quorum = await world.quorum()
    check(
      quorum.leaderEpoch === leaderEpoch,
      `${minutes} minutes beside ${BUSY_PROCESSES} busy processes bring no election`,
    )
    check(sameLeaders(before, after), 'no partition has another leader')
    const changes = world.logLines(/the ISR has changed|process of a broker has ended/).length
    check(changes === 0, `${changes} changes of replicas in sync`)
    await world.end()
  }
})

/** Mounted where these nodes have their data. */
function disksFor(home, ids) {
  return ids.map((id) => {
    const place = join(home, `disk-${id}`)
    mkdirSync(place)
    const disk = new LoopDisk(place, 'ext4', DISK_BYTES)
    const data = join(disk.path, 'data')
    mkdirSync(data)
    symlinkSync(data, join(home, `node-${id}`))
    return disk
  })
}

function sameLeaders(before, after) {
  const text = (partitions) =>
    partitions.map(({ topic, partitionIndex, leaderEpoch }) => `${topic}-${partitionIndex}:${leaderEpoch}`)
  return text(before).sort().join() === text(after).sort().join()
}
