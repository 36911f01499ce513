// Does each record count exactly once? Clients of every kind read numbers in a group, and write their squares and commit their positions
// in one transaction. They are killed, and nodes too. In the end a reader of what is committed gets the square of each number once, in the
// order of the numbers, and a reader of everything sees tries that were aborted.
//
//   node scripts/verify/exactly-once.mjs [--clients apache-kafka,…] [--nodes 1,3] [--records 100000] [--client-kills 20]
//                                        [--node-kills 20] [--seed 1] [--maker kafka] [--small] [--keep]
//
// With `--maker kafka` the nodes are Apache Kafka's. Needs kcat, and what scripts/clients/all.mjs needs.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { OPEN_STATES } from '../../dist/client/admin/open-transactions.js'
import { produceRecords } from '../../dist/client/index.js'
import { listTransactionsApi } from '../../dist/wire/generated/66-list-transactions.js'
import { startCluster } from './exactly-once/cluster.mjs'
import { PreparedKills } from './exactly-once/prepared.mjs'
import { Progress } from './exactly-once/progress.mjs'
import { Transformers } from './exactly-once/transformers.mjs'
import { killBrokers } from './lib/broker.mjs'
import { ask, createTopic, partitionsBy, untilInSync } from './lib/cluster-admin.mjs'
import { STRESS_SETTINGS } from './lib/test-cluster.mjs'
import { seededRandom, verify } from './lib/verify.mjs'
import { listRecords } from './transactions/questions.mjs'

const PARTITIONS = 6
const CLIENTS = 'apache-kafka,confluent-python,franz-go,aiokafka,kafkajs'
const SESSION_MS = 6000
/** The machine may have much else to do. */
const REQUEST_MS_MAX = 60_000
/** The first try of so many transactions fails once. */
const ABORT_EACH = 10
/** At least one kill of so many comes at the worst moment. */
const WORST_EACH = 4
/** All nodes are killed at such a moment if there is one soon, but for one of so many. */
const ANYWHEN_EACH = 10
/** Of each client, or more. */
const TRANSACTIONS = 400
/** A client with several processes makes more transactions. So its kills can share the work more finely. */
const SHARED_TRANSACTIONS = 1600
/** The clients' transactions time out after 60 s at most, and a coordinator looks every 10 s. */
const OPEN_MS_MAX = 90_000
const OPEN_TRANSACTIONS = {
  stateFilters: OPEN_STATES,
  producerIdFilters: [],
  durationFilter: -1,
  transactionalIdPattern: null,
}
const ABORTED_TRIES_MIN = 20
/** The kills are counted by the whole history of the transaction log, so compaction has to leave it alone. */
const SETTINGS = { ...STRESS_SETTINGS, 'log.cleaner.min.compaction.lag.ms': 86_400_000 }

const options = {
  clients: { type: 'string', default: CLIENTS },
  nodes: { type: 'string', default: '1,3' },
  records: { type: 'string' },
  'client-kills': { type: 'string' },
  'node-kills': { type: 'string' },
  seed: { type: 'string', default: '1' },
  maker: { type: 'string', default: 'millrace' },
}

await verify('exactly-once', options, async (given, { directory, check, say }) => {
  const { small } = given
  const count = Number(given.records ?? (small ? 3000 : 100_000))
  const clientKills = Number(given['client-kills'] ?? (small ? 2 : 20))
  const nodeKills = Number(given['node-kills'] ?? (small ? 2 : 20))
  const random = seededRandom(Number(given.seed))
  const recordsMaxOf = ({ transformers }) =>
    Math.ceil(count / (small || transformers === 1 ? TRANSACTIONS : SHARED_TRANSACTIONS))
  const clients = await Promise.all(given.clients.split(',').map(installed))
  for (const nodes of given.nodes.split(',').map(Number)) {
    const home = join(directory, `${nodes}`)
    mkdirSync(home)
    const cluster = await startCluster(home, { nodes, maker: given.maker, settings: SETTINGS })
    say(`${nodes} nodes, ${count} records for each client, ${clientKills} kills of it, ${nodeKills} of nodes`)
    await Promise.all(clients.map((client) => prepare(cluster, client)))
    const progresses = clients.map(({ key }) => new Progress(cluster, key, inputOf(key), PARTITIONS))
    let isOver = false
    const transforming = Promise.all(clients.map((client, i) => transformAll(cluster, client, progresses[i], home)))
    const ended = transforming.finally(() => {
      isOver = true
    })
    const committed = () => progresses.reduce((sum, { committed }) => sum + committed, 0) / progresses.length
    const prepared = new PreparedKills(cluster)
    const hasReached = (part) => isOver || committed() >= part * count
    const [kills] = await Promise.all([killNodes(cluster, prepared, hasReached), ended])
    const within = await prepared.count()
    // A few kills may all miss such a moment.
    check(
      small || within >= nodeKills / WORST_EACH,
      `${kills} kills of nodes, ${within} between PREPARE and the last marker`,
    )
    const open = await openAfterTimeouts(cluster)
    check(open.length === 0, `${open.length} transactions stay open ${open.join()}`.trim())
    for (const client of clients) await compare(cluster, client)
    await killBrokers()
  }

  async function prepare(cluster, { key }) {
    const [first] = cluster.ids
    const replicas = cluster.ids.map((_, i) => [...cluster.ids.slice(i), ...cluster.ids.slice(0, i)])
    const assignments = Array.from({ length: PARTITIONS }, (_, i) => replicas[i % replicas.length])
    for (const topic of [inputOf(key), outputOf(key)]) await createTopic(cluster, first, topic, assignments)
    await untilInSync(cluster, first, [inputOf(key), outputOf(key)])
    const partitions = await partitionsBy(cluster, first, inputOf(key))
    for (const [partition, { leader }] of partitions.entries()) {
      const client = await cluster.connect(leader, REQUEST_MS_MAX)
      const records = numbersOf(partition).map((number) => ({ value: `${number}` }))
      await produceRecords(client, inputOf(key), partition, records)
      client.close()
    }
  }

  async function transformAll(cluster, client, progress, home) {
    const startedAt = performance.now()
    const transformers = new Transformers(
      client,
      {
        bootstrap: cluster.ids.map(cluster.addressOf).join(),
        topic: inputOf(client.key),
        output: outputOf(client.key),
        group: client.key,
        partitions: PARTITIONS,
        sessionMs: SESSION_MS,
        abortEach: ABORT_EACH,
        recordsMax: recordsMaxOf(client),
      },
      home,
    )
    let within = 0
    try {
      for (let kill = 0; kill < clientKills; kill++) {
        // Each kill waits for its share of the remaining work. Kills in quick succession would hit processes that are still starting.
        await progress.look()
        const share = (count - progress.committed) / (clientKills - kill + 1)
        await progress.reaches(progress.committed + share * (0.5 + random()))
        const index = kill % transformers.count
        const isAimed = Math.floor(kill / transformers.count) % 2 === 0
        if (!isAimed) await transformers.kill(index)
        else if (await aimAt(transformers, index, progress, share / 2)) within++
      }
      await progress.reaches(count)
      await transformers.stop()
    } catch (error) {
      check(false, `${client.name}: ${error.message}\n${transformers.failures.join('\n')}`)
      return
    }
    const seconds = ((performance.now() - startedAt) / 1000).toFixed(0)
    const failures = transformers.failures.length
    check(
      failures === 0 || client.givesUp === true,
      `${client.name}: done in ${seconds} s, ${failures} processes have ended by themselves`,
    )
    for (const failure of transformers.failures.slice(0, 3)) say(`  ${failure}`)
    const claim = `${client.name}: ${clientKills} kills, ${within} between the positions and the end of a transaction`
    check(within >= clientKills / WORST_EACH, claim)
  }

  /** `hasReached`: whether that part of the work is done. Resolves to how often a node was killed. */
  async function killNodes(cluster, prepared, hasReached) {
    for (let kill = 0; kill < nodeKills; kill++) {
      const part = (kill + random()) / nodeKills
      while (!hasReached(part)) await sleep(10)
      if (hasReached(1)) return kill
      let id = cluster.ids[Math.floor(random() * cluster.ids.length)]
      if (kill % ANYWHEN_EACH < ANYWHEN_EACH - 1) id = await prepared.kill(id)
      else await cluster.kill(id)
      await cluster.start(id)
      await untilInSync(
        cluster,
        id,
        clients.map(({ key }) => outputOf(key)),
      )
    }
    return nodeKills
  }

  async function compare(cluster, client) {
    const { key, name } = client
    const address = cluster.ids.map(cluster.addressOf).join()
    const [committed, all] = await Promise.all(
      ['read_committed', 'read_uncommitted'].map((level) => listRecords(address, outputOf(key), level)),
    )
    const wrong = Array.from({ length: PARTITIONS }, (_, partition) => {
      const found = (committed[partition]?.texts ?? []).map((text) => text.slice(text.indexOf(' ') + 1))
      return differenceOf(
        partition,
        found,
        numbersOf(partition).map((number) => `${number} ${number ** 2}`),
      )
    }).filter((difference) => difference !== null)
    const aborted = all.reduce((sum, { texts }) => sum + texts.length, 0) - count
    const tries = Math.ceil(aborted / recordsMaxOf(client))
    check(wrong.length === 0, `${name}: each of ${count} squares is there once, in order`)
    for (const each of wrong) say(`  ${each}`)
    check(tries >= ABORTED_TRIES_MIN, `${name}: ${aborted} more were aborted, in ${tries} tries or more`)
  }

  function numbersOf(partition) {
    return Array.from({ length: Math.ceil((count - partition) / PARTITIONS) }, (_, i) => partition + i * PARTITIONS)
  }
})

/**
 * Kills a process in its next transaction, and resolves to whether a kill hit such a moment. That process may wait for its partitions
 * while the others work. So the others are killed in the same way once they have committed `recordsMax`, and later kills find work left.
 */
async function aimAt(transformers, index, progress, recordsMax) {
  let hasEnded = false
  const kills = [transformers.killWithin(index).finally(() => (hasEnded = true))]
  await progress.reaches(progress.committed + recordsMax, () => hasEnded)
  for (let other = 0; other < transformers.count && !hasEnded; other++) {
    if (other !== index) kills.push(transformers.killWithin(other))
  }
  return (await Promise.all(kills)).includes(true)
}

/**
 * Resolves to the transactional ids that stay open. A new franz-go process fences the killed one only when it has a record to work on.
 * So the killed process's transaction may stay open until its timeout. A `read_committed` consumer waits behind that transaction.
 */
async function openAfterTimeouts(cluster) {
  const deadlineMs = performance.now() + OPEN_MS_MAX
  for (;;) {
    const open = []
    for (const id of cluster.ids) {
      const { errorCode, transactionStates } = await ask(cluster, id, listTransactionsApi, OPEN_TRANSACTIONS)
      if (errorCode !== 0) open.push(`those of node ${id}, which answers with error ${errorCode}`)
      open.push(...transactionStates.map(({ transactionalId }) => transactionalId))
    }
    if (open.length === 0 || performance.now() > deadlineMs) return open
    await sleep(500)
  }
}

function inputOf(key) {
  return `${key}-numbers`
}

function outputOf(key) {
  return `${key}-squares`
}

/** In words, or null. */
function differenceOf(partition, found, expected) {
  const at = expected.findIndex((text, i) => found[i] !== text)
  if (at < 0 && found.length === expected.length) return null
  const place = at < 0 ? expected.length : at
  const known = new Set(found)
  const missing = expected.filter((text) => !known.has(text)).length
  const repeated = found.length - known.size
  const first = `record ${place} is ${found[place]}, and not ${expected[place]}`
  return `partition ${partition}: ${missing} are missing, ${repeated} are there again; ${first}`
}

async function installed(key) {
  const { default: client } = await import(`../clients/${key}/client.mjs`)
  return { key, ...client, place: client.installed() }
}
