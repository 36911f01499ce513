// Checks that Kafka Streams counts each record once. Three instances of a word count with `exactly_once_v2`, a
// repartition topic and a state store are killed and restarted. In the end the output has each word's counts from one
// to its total, once and in order.
//
//   npm run verify -- streams [--records 1000000] [--kills 10] [--nodes 1] [--maker kafka] [--protocol classic,streams]
//
// With `streams` the coordinator assigns the tasks (KIP-1071), each with a standby. `--small` runs only that, with two
// instances. Needs a JDK, kcat, and Maven once.

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { compiled, jarsOf } from '../../scripts/clients/lib/java.ts'
import { listGroups } from '../../src/client/apis.ts'
import { KAFKA_VERSION, QUICK_JVM } from '../kit/kafka.ts'
import { NodeProcess } from '../kit/node-process.ts'
import { seededFractions } from '../kit/random.ts'
import { bootstrapOf, CLUSTER_OPTIONS, createFilled, startTransactionalCluster } from './exactly-once/cluster.ts'
import { Progress } from './exactly-once/progress.ts'
import { runParts } from './lib/parts.ts'
import { type Report, verify } from './lib/verify.ts'
import { listRecords } from './transactions/reads.ts'

const APPLICATION = 'counter'
const INPUT = 'words'
const OUTPUT = 'counts'
const PARTITIONS = 4
const WORDS = 1000
/** This is longer than the session timeout of a killed instance. */
const STALL_TIMEOUT_MS = 20_000

const options = {
  ...CLUSTER_OPTIONS,
  records: { type: 'string' },
  kills: { type: 'string' },
  protocol: { type: 'string' },
} as const
const SHORT_SESSIONS = {
  'group.streams.session.timeout.ms': 6000,
  'group.streams.min.session.timeout.ms': 6000,
  'group.streams.heartbeat.interval.ms': 500,
  'group.streams.min.heartbeat.interval.ms': 500,
}

interface Flags {
  readonly small: boolean
  readonly nodes: string
  readonly maker: string
  readonly records?: string | undefined
  readonly kills?: string | undefined
}

await verify('streams', options, (flags, report) => {
  const part = (protocol: string) => (own: Report) => countWords(protocol, flags, own)
  return runParts(
    { classic: part('classic'), streams: part('streams') },
    flags.protocol ?? (flags.small ? 'streams' : undefined),
    report,
  )
})

async function countWords(protocol: string, flags: Flags, { directory, check, say }: Report): Promise<void> {
  const count = Number(flags.records ?? (flags.small ? 20_000 : 1_000_000))
  const kills = Number(flags.kills ?? (flags.small ? 2 : 10))
  const jars = jarsOf([`org.apache.kafka:kafka-streams:${KAFKA_VERSION}`])
  const classes = compiled(new URL('./streams/Count.java', import.meta.url), jars)
  const cluster = await startTransactionalCluster(directory, flags, {
    ...SHORT_SESSIONS,
    'group.streams.num.standby.replicas': 1,
  })
  const address = bootstrapOf(cluster)
  const random = seededFractions(1)
  // Some words are much more common than others.
  const words = Array.from({ length: count }, () => `word-${Math.floor(WORDS * random() ** 3)}`)
  const expected = new Map<string, number>()
  for (const word of words) expected.set(word, (expected.get(word) ?? 0) + 1)
  await createFilled(cluster, INPUT, PARTITIONS, words)
  await createFilled(cluster, OUTPUT, PARTITIONS)

  let starts = 0
  const start = (index: number) => {
    const state = join(directory, `state-${index}`)
    mkdirSync(state, { recursive: true })
    const parameters = [address, APPLICATION, INPUT, OUTPUT, state, `${cluster.ids.length}`, protocol]
    const command = ['java', ...QUICK_JVM, '-cp', `${jars}:${classes}`, 'Count', ...parameters]
    return new NodeProcess(command, { stderrPath: join(directory, `${index}-${starts++}.stderr`) })
  }
  const processes = Array.from({ length: flags.small ? 2 : 3 }, (_, index) => start(index))
  const progress = new Progress(cluster, APPLICATION, INPUT, PARTITIONS)
  for (let kill = 0; kill < kills; kill++) {
    await progress.reaches(((kill + 0.5) / kills) * count)
    const index = kill % processes.length
    // Every third instance shuts down cleanly, and reuses its state store.
    if (kill % 3 === 1) await processes[index]!.stop()
    else await processes[index]!.kill()
    processes[index] = start(index)
  }
  await progress.reaches(count)
  const found = await untilCounted()
  const isRunning = processes.every((process) => process.isRunning)
  check(isRunning, `the processes have survived ${kills} kills and restarts`)
  if (!isRunning) for (const process of processes) say(process.log.slice(-3000))
  const { groups } = await cluster.withClient(1, (client) =>
    client.request(listGroups, { statesFilter: [], typesFilter: [] }),
  )
  check(
    groups.find(({ groupId }) => groupId === APPLICATION)?.groupType === protocol,
    `the group's type is ${protocol}`,
  )
  await Promise.all(processes.map((process) => process.stop()))
  const isRight = [...expected].every(([word, times]) => found.last.get(word) === times)
  check(isRight, `the counts of ${expected.size} words are right, ${count} in all`)
  check(found.total === count && found.misplaced === 0, `each count was written once and in order: ${found.total}`)

  /** Resolves when a count is committed for every input record, or the output has stopped growing. */
  async function untilCounted() {
    for (let before = -1, grownMs = 0; ; await sleep(1000)) {
      const counts = await readCounts()
      if (counts.total > before) grownMs = performance.now()
      if (counts.total >= count || performance.now() - grownMs > STALL_TIMEOUT_MS) return counts
      before = counts.total
    }
  }

  async function readCounts() {
    const last = new Map<string, number>()
    let total = 0
    let misplaced = 0
    for (const text of (await listRecords(address, OUTPUT, 'read_committed')).flat()) {
      const [, word = '', counted] = text.split(' ')
      if (Number(counted) !== (last.get(word) ?? 0) + 1) misplaced++
      last.set(word, Number(counted))
      total++
    }
    return { last, total, misplaced }
  }
}
