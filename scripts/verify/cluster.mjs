// Does a cluster keep what it has answered, whatever happens to its nodes? Three processes with Kafka's default times, three shards,
// small segments and small journals; clients make, alter and delete topics all the while, and a load keeps the cores busy.
//
//   node scripts/verify/cluster.mjs [--only kill|pause|divide|power|quiet] [--kills 100] [--minutes 15] [--seed N] [--keep]
//
//   kill    kill -9 of the active controller, again and again: a new one leads within 1.5 s (p99)
//   pause   the active controller stands still for as long as its brokers' session lasts, and longer
//   divide  nodes that do not hear each other, both ways and one way, while clients hear all of them (needs root)
//   power   all three lose their power at once, on a filesystem of their own (needs root)
//   quiet   no fault, and so no election
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { runLoad } from '../../bench/compare/load.mjs'
import { killBrokers } from './lib/broker.mjs'
import { Client, createTopic } from './lib/client.mjs'
import { LoopDisk, loopDisksMissing } from './lib/loop-disk.mjs'
import { STRESS_SETTINGS, TestCluster } from './lib/test-cluster.mjs'
import { currentNetwork, inNetwork, networksMissing } from './lib/test-network.ts'
import { TopicLedger } from './lib/topic-ledger.mjs'
import { seededRandom, verify } from './lib/verify.mjs'

const WORKERS = 4
const POLL_MS = 10
const ELECTION_MS_MAX = 1500
const PAUSE_MS = 12_000
const SETTLED_MS_MAX = 60_000
const POWER_CUTS = 10
const DIVISIONS = 12
const NODES = 3
const DISK_BYTES = 500 << 20

const options = {
  only: { type: 'string' },
  kills: { type: 'string', default: '100' },
  minutes: { type: 'string', default: '15' },
  seed: { type: 'string', default: `${Date.now() % 1_000_000}` },
}

await verify('cluster', options, async (values, { directory, check, say }) => {
  const random = seededRandom(Number(values.seed))
  const kills = values.small ? 5 : Number(values.kills)
  const minutes = values.small ? 0.5 : Number(values.minutes)
  say(`seed ${values.seed}`)
  const parts = { kill, pause, divide, power, quiet }
  for (const [name, part] of Object.entries(parts)) {
    if (values.only !== undefined && values.only !== name) continue
    say(name)
    const home = join(directory, name)
    mkdirSync(home)
    await part(home)
    await killBrokers()
  }

  async function kill(home) {
    const life = await begin(home)
    const { cluster } = life
    const times = []
    for (let i = 0; i < kills; i++) {
      const { leaderId, leaderEpoch } = await leaderOf(cluster)
      const killedMs = performance.now()
      await cluster.kill(leaderId)
      await leaderOf(cluster, leaderEpoch)
      times.push(performance.now() - killedMs)
      await cluster.start(leaderId)
      await sleep(random() * 1000)
    }
    times.sort((a, b) => a - b)
    const at = (share) => times[Math.min(times.length - 1, Math.floor(times.length * share))]
    say(
      `a new leader after ${at(0.5).toFixed(0)} ms (p50), ${at(0.99).toFixed(0)} ms (p99), ${at(1).toFixed(0)} ms at most`,
    )
    check(at(0.99) <= ELECTION_MS_MAX, `after ${kills} kills of the leader another leads within ${ELECTION_MS_MAX} ms`)
    await end(life)
  }

  async function pause(home) {
    const life = await begin(home)
    const { cluster } = life
    for (let i = 0; i < (values.small ? 1 : 5); i++) {
      const { leaderId, leaderEpoch } = await leaderOf(cluster)
      cluster.processOf(leaderId).signal('SIGSTOP')
      const next = await leaderOf(cluster, leaderEpoch, leaderId)
      check(next.leaderId !== leaderId, `node ${leaderId} stands still, and node ${next.leaderId} leads`)
      await sleep(PAUSE_MS)
      cluster.processOf(leaderId).signal('SIGCONT')
      await sleep(2000)
    }
    await end(life)
  }

  async function divide(home) {
    const network = currentNetwork()
    if (network === null) {
      const missing = networksMissing()
      if (missing !== null) return say(`left out: ${missing}`)
      const small = values.small ? ['--small'] : []
      const code = await inNetwork(NODES, [process.argv[1], '--only', 'divide', '--seed', values.seed, ...small])
      return check(code === 0, 'a cluster whose nodes do not always hear each other loses nothing')
    }
    const life = await begin(home, network)
    const { cluster } = life
    for (let i = 0; i < (values.small ? 3 : DIVISIONS); i++) {
      const { leaderId, leaderEpoch } = await leaderOf(cluster)
      const id = i % 3 === 2 ? (leaderId % NODES) + 1 : leaderId
      const direction = ['both', 'received', 'sent'][Math.floor(random() * 3)]
      const others = cluster.ids.filter((each) => each !== id)
      network.cut(id, others, direction)
      // A node that only cannot send still hears its leader, and one that leads hears nobody's answer.
      if (id === leaderId) {
        const next = await leaderOf(cluster, leaderEpoch)
        say(`node ${leaderId} led and was cut off (${direction}): node ${next.leaderId} leads`)
      }
      await sleep(random() * 8000)
      network.heal(id)
      await sleep(random() * 4000)
    }
    await end(life)
  }

  async function power(home) {
    const missing = loopDisksMissing()
    if (missing !== null) return say(`left out: ${missing}`)
    const disk = new LoopDisk(home, 'ext4', DISK_BYTES)
    const life = await begin(disk.path)
    const { cluster } = life
    for (let i = 0; i < (values.small ? 2 : POWER_CUTS); i++) {
      await sleep(500 + random() * 3000)
      disk.cut()
      await Promise.all(cluster.ids.map((id) => cluster.kill(id)))
      await disk.unmount()
      disk.mount()
      await Promise.all(cluster.ids.map((id) => cluster.start(id)))
    }
    await end(life)
    await killBrokers()
    await disk.remove()
  }

  async function quiet(home) {
    const life = await begin(home)
    const { cluster } = life
    const { leaderEpoch } = await leaderOf(cluster)
    const endMs = performance.now() + minutes * 60_000
    while (performance.now() < endMs) await sleep(1000)
    const after = await leaderOf(cluster)
    check(after.leaderEpoch === leaderEpoch, `${minutes} minutes of load bring no election`)
    await end(life)
  }

  async function begin(home, network = {}) {
    const cluster = await TestCluster.start(home, STRESS_SETTINGS, network)
    await leaderOf(cluster)
    const ledger = new TopicLedger(cluster, random)
    ledger.run(WORKERS)
    const isOver = { isOver: false }
    const busy = keepBusy(cluster, isOver)
    const rest = async () => {
      isOver.isOver = true
      await busy
      await ledger.stop()
    }
    return { cluster, ledger, rest }
  }

  /** Every node has what was answered. */
  async function end({ cluster, ledger, rest }) {
    await rest()
    for (const id of cluster.ids) {
      const client = await cluster.connect(id)
      const deadline = performance.now() + SETTLED_MS_MAX
      let wrong = await ledger.differences(client)
      // The last of it may still be on its way to this node.
      while (wrong.length > 0 && performance.now() < deadline) {
        await sleep(200)
        wrong = await ledger.differences(client)
      }
      check(wrong.length === 0, `node ${id} has everything that was answered: ${ledger.answered} requests`)
      for (const line of wrong.slice(0, 5)) say(`  ${line}`)
      client.close()
    }
    say(`${ledger.unanswered} requests were not answered; ${cluster.leaders.size} epochs, one leader each`)
  }
})

/** Asks the nodes that run until one knows a leader of a later epoch than `after`. */
async function leaderOf(cluster, after = -1, except = null) {
  const clients = new Map()
  try {
    for (;;) {
      for (const id of cluster.running) {
        if (id === except) continue
        try {
          if (!clients.has(id)) clients.set(id, await cluster.connect(id))
          const found = await cluster.quorumBy(clients.get(id))
          if (found !== null && found.leaderEpoch > after) return found
        } catch (error) {
          if (/ led in epoch /.test(error.message)) throw error
          clients.get(id)?.close()
          clients.delete(id)
        }
      }
      await sleep(POLL_MS)
    }
  } finally {
    for (const client of clients.values()) client.close()
  }
}

/** Producers that send as fast as they are answered, to partitions on all nodes. They begin again after each fault. */
async function keepBusy(cluster, until) {
  const servers = cluster.ids.map((id) => `${cluster.hostOf(id)}:${cluster.portOf(id)}`)
  const client = await Client.connect(cluster.portOf(1), cluster.hostOf(1))
  await createTopic(client, 'busy', 6, { 'retention.bytes': 16 << 20, 'segment.bytes': 1 << 20 })
  client.close()
  const load = { topic: 'busy', partitions: 6, connections: 6, inflight: 1, acks: 1, records: 10, recordBytes: 100 }
  while (!until.isOver) {
    await runLoad({ servers, settings: {} }, 'connections', { ...load, seconds: 2 }).catch(() => sleep(200))
  }
}
