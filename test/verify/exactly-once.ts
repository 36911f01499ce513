// Checks exactly-once processing with clients of several languages. Each consumes numbers in a group, and produces
// their squares and commits its offsets in one transaction, while clients and nodes are killed. In the end a
// read_committed consumer gets each square once and in order, and a read_uncommitted consumer also sees the aborted
// attempts.
//
//   npm run verify -- exactly-once [--clients apache-kafka,…] [--nodes 1,3] [--records 100000] [--client-kills 20]
//     [--node-kills 20]
//                                  [--seed N] [--maker kafka]
//
// Needs kcat, and what scripts/clients/all.ts needs.

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClientDriver, InstalledClient } from '../../scripts/clients/lib/client.ts'
import { installClient } from '../../scripts/clients/lib/client.ts'
import { OPEN_TRANSACTION_STATES } from '../../src/base/model/protocol-values.ts'
import { listTransactionsApi } from '../../src/base/wire/generated/66-list-transactions.ts'
import type { Cluster } from '../kit/cluster.ts'
import { seededFractions } from '../kit/random.ts'
import { STRESS_SETTINGS } from '../kit/settings.ts'
import { bootstrapOf, CLUSTER_OPTIONS, createFilled, startTransactionalCluster } from './exactly-once/cluster.ts'
import { PreparedKills } from './exactly-once/prepared.ts'
import { Progress } from './exactly-once/progress.ts'
import { Transformers } from './exactly-once/transformers.ts'
import { untilInSync } from './lib/cluster-admin.ts'
import { SEED_OPTION, verify } from './lib/verify.ts'
import { listAtBothLevels } from './transactions/reads.ts'

const PARTITIONS = 6
const CLIENTS = 'apache-kafka,confluent-python,franz-go,aiokafka,kafkajs'
const SESSION_MS = 6000
/** One transaction in this many is aborted and retried. */
const ABORT_EACH = 10
/** At least one kill in this many must hit the most critical moment. */
const WORST_EACH = 4
/** One kill of a node in this many comes at a random moment. The others wait for a prepared transaction. */
const RANDOM_EACH = 10
/** Each client runs at least this many transactions. */
const TRANSACTIONS = 400
/** A client with several processes runs more transactions, so that enough work is left for each kill. */
const SHARED_TRANSACTIONS = 1600
/** The clients' transactions time out after 60 s at most, and a coordinator checks every 10 s. */
const OPEN_TIMEOUT_MS = 90_000
const OPEN_TRANSACTIONS = {
  stateFilters: OPEN_TRANSACTION_STATES,
  producerIdFilters: [],
  durationFilter: -1,
  transactionalIdPattern: null,
}
const ABORTED_ATTEMPTS_MIN = 20
/** The kills are classified by the whole history of the transaction log, so it must not be compacted. */
const SETTINGS = { ...STRESS_SETTINGS, 'log.cleaner.min.compaction.lag.ms': 86_400_000 }

const options = {
  clients: { type: 'string', default: CLIENTS },
  ...CLUSTER_OPTIONS,
  nodes: { type: 'string' },
  records: { type: 'string' },
  'client-kills': { type: 'string' },
  'node-kills': { type: 'string' },
  seed: SEED_OPTION,
} as const

await verify('exactly-once', options, async (flags, { directory, check, say }) => {
  const { small } = flags
  const count = Number(flags.records ?? (small ? 3000 : 100_000))
  const clientKills = Number(flags['client-kills'] ?? (small ? 2 : 20))
  const nodeKills = Number(flags['node-kills'] ?? (small ? 2 : 20))
  const random = seededFractions(Number(flags.seed))
  const recordsMaxOf = ({ transformers }: ClientDriver) =>
    Math.ceil(count / (small || transformers === 1 ? TRANSACTIONS : SHARED_TRANSACTIONS))
  const clients = await Promise.all(flags.clients.split(',').map(installClient))
  for (const nodes of (flags.nodes ?? (small ? '1' : '1,3')).split(',')) {
    const home = join(directory, nodes)
    mkdirSync(home)
    const cluster = await startTransactionalCluster(home, { ...flags, nodes }, SETTINGS)
    say(`${nodes} nodes, ${count} records for each client, ${clientKills} kills of it, ${nodeKills} of nodes`)
    for (const { key } of clients) {
      await createFilled(
        cluster,
        inputOf(key),
        PARTITIONS,
        Array.from({ length: count }, (_, i) => i),
      )
      await createFilled(cluster, outputOf(key), PARTITIONS)
    }
    const progresses = clients.map(({ key }) => new Progress(cluster, key, inputOf(key), PARTITIONS))
    let isOver = false
    const transforming = Promise.all(clients.map((client, i) => transformAll(cluster, client, progresses[i]!, home)))
    const ended = transforming.finally(() => {
      isOver = true
    })
    const committed = () => progresses.reduce((sum, { committed }) => sum + committed, 0) / progresses.length
    const prepared = new PreparedKills(cluster)
    const hasReached = (part: number) => isOver || committed() >= part * count
    const [kills] = await Promise.all([killAndRestartNodes(cluster, prepared, hasReached), ended])
    const within = await prepared.count()
    // A few kills may all miss such a moment.
    check(
      small || within >= nodeKills / WORST_EACH,
      `${kills} kills of nodes, ${within} between a Prepare record and the last marker`,
    )
    const open = await openAfterTimeouts(cluster)
    check(open.length === 0, `${open.length} transactions stay open ${open.join()}`.trim())
    for (const client of clients) await compare(cluster, client)
    await cluster.close()
  }

  async function transformAll(cluster: Cluster, client: InstalledClient, progress: Progress, home: string) {
    const startedMs = performance.now()
    const transformers = new Transformers(
      client,
      {
        bootstrap: bootstrapOf(cluster),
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
        // Each kill waits for its share of the remaining work. Kills in quick succession would hit processes that are
        // still starting.
        await progress.poll()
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
      check(false, `${client.name}: ${(error as Error).message}\n${transformers.failures.join('\n')}`)
      return
    }
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(0)
    const failures = transformers.failures.length
    check(
      failures === 0 || client.givesUp === true,
      `${client.name}: done in ${seconds} s, ${failures} processes have exited by themselves`,
    )
    for (const failure of transformers.failures.slice(0, 3)) say(`  ${failure}`)
    const claim = `${client.name}: ${clientKills} kills, ${within} between TxnOffsetCommit and EndTxn`
    check(within >= clientKills / WORST_EACH, claim)
  }

  /** `hasReached` tells whether that fraction of the work is done. Resolves to the number of kills. */
  async function killAndRestartNodes(cluster: Cluster, prepared: PreparedKills, hasReached: (part: number) => boolean) {
    for (let kill = 0; kill < nodeKills; kill++) {
      const part = (kill + random()) / nodeKills
      while (!hasReached(part)) await sleep(10)
      if (hasReached(1)) return kill
      let id = cluster.ids[Math.floor(random() * cluster.ids.length)]!
      if (kill % RANDOM_EACH < RANDOM_EACH - 1) id = await prepared.kill(id)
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

  async function compare(cluster: Cluster, client: InstalledClient) {
    const { key, name } = client
    const address = bootstrapOf(cluster)
    const { read_committed: committed, read_uncommitted: all } = await listAtBothLevels(address, outputOf(key))
    const wrong = Array.from({ length: PARTITIONS }, (_, partition) => {
      const found = (committed[partition] ?? []).map((text) => text.slice(text.indexOf(' ') + 1))
      return differenceOf(
        partition,
        found,
        numbersOf(partition).map((number) => `${number} ${number ** 2}`),
      )
    }).filter((difference) => difference !== null)
    const aborted = all.flat().length - count
    const attempts = Math.ceil(aborted / recordsMaxOf(client))
    check(wrong.length === 0, `${name}: each of ${count} squares is there once, in order`)
    for (const each of wrong) say(`  ${each}`)
    check(attempts >= ABORTED_ATTEMPTS_MIN, `${name}: ${aborted} more were aborted, in ${attempts} attempts or more`)
  }

  function numbersOf(partition: number) {
    return Array.from({ length: Math.ceil((count - partition) / PARTITIONS) }, (_, i) => partition + i * PARTITIONS)
  }
})

/**
 * Kills a process in its next transaction, and resolves to whether a kill hit such a moment. That process may wait for
 * its partitions while the others work. So the others are killed in the same way once they have committed `recordsMax`,
 * and later kills find work left.
 */
async function aimAt(transformers: Transformers, index: number, progress: Progress, recordsMax: number) {
  let hasEnded = false
  const kills = [transformers.killWithin(index).finally(() => (hasEnded = true))]
  await progress.reaches(progress.committed + recordsMax, () => hasEnded)
  for (let other = 0; other < transformers.count && !hasEnded; other++) {
    if (other !== index) kills.push(transformers.killWithin(other))
  }
  return (await Promise.all(kills)).includes(true)
}

/**
 * Resolves to the transactional ids that stay open. A new franz-go process fences the killed one only when it has a
 * record to work on. So the killed process's transaction may stay open until its timeout. A `read_committed` consumer
 * waits behind that transaction.
 */
async function openAfterTimeouts(cluster: Cluster) {
  const deadlineMs = performance.now() + OPEN_TIMEOUT_MS
  for (;;) {
    const open = []
    for (const id of cluster.ids) {
      const { errorCode, transactionStates } = await cluster.withClient(id, (client) =>
        client.request(listTransactionsApi, OPEN_TRANSACTIONS),
      )
      if (errorCode !== 0) open.push(`those of node ${id}, which responds with error ${errorCode}`)
      open.push(...transactionStates.map(({ transactionalId }) => transactionalId))
    }
    if (open.length === 0 || performance.now() > deadlineMs) return open
    await sleep(500)
  }
}

function inputOf(key: string) {
  return `${key}-numbers`
}

function outputOf(key: string) {
  return `${key}-squares`
}

/** Describes the first difference. Returns null if there is none. */
function differenceOf(partition: number, found: string[], expected: string[]) {
  const at = expected.findIndex((text, i) => found[i] !== text)
  if (at < 0 && found.length === expected.length) return null
  const place = at < 0 ? expected.length : at
  const known = new Set(found)
  const missing = expected.filter((text) => !known.has(text)).length
  const repeated = found.length - known.size
  const first = `record ${place} is ${found[place]}, and not ${expected[place]}`
  return `partition ${partition}: ${missing} are missing, ${repeated} are duplicates; ${first}`
}
