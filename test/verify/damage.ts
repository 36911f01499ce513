// Does a cluster lose anything when the disk of one node at a time damages a partition's files?
//
//   npm run verify -- damage [--rounds 200] [--seed N] [--small]
//
// Three nodes take records and offset commits. In each round one file of one node is damaged while that node runs, is
// stopped or is killed. Afterwards that node must serve every acknowledged record of the partition, and the group must
// have its offset. In the end every node must serve everything, and `log check` must find nothing.
import { randomInt } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { millraceCommand } from '../kit/broker-process.ts'
import { Cluster } from '../kit/cluster.ts'
import { Random } from '../kit/random.ts'
import { run } from '../kit/run.ts'
import { QUICK_SETTINGS } from '../kit/settings.ts'
import { retry } from '../kit/until.ts'
import { harmOne } from './damage/harms.ts'
import { TOPICS, Traffic } from './damage/traffic.ts'
import { verify } from './lib/verify.ts'

const SMALL_ROUNDS = 15
const SMALL_SEED = 1
const HEALING_MS_MAX = 60_000
const STATES = ['running', 'running', 'stopped', 'killed'] as const
const OPTIONS = { rounds: { type: 'string', default: '200' }, seed: { type: 'string' } } as const

await verify('damage', OPTIONS, async ({ small, ...flags }, { directory, say, check }) => {
  const seed = Number(flags.seed ?? (small ? SMALL_SEED : randomInt(2 ** 31)))
  const rounds = small ? SMALL_ROUNDS : Number(flags.rounds)
  const random = new Random(seed)
  say(`seed ${seed}`)

  mkdirSync(join(directory, 'tier'))
  const settings = {
    ...QUICK_SETTINGS,
    'min.insync.replicas': 2,
    'offsets.topic.num.partitions': 1,
    'offsets.topic.replication.factor': 3,
    'transaction.state.log.num.partitions': 1,
    'log.cleaner.backoff.ms': 500,
    'remote.log.manager.task.interval.ms': 500,
    'millrace.tier.url': `file://${join(directory, 'tier')}`,
    'millrace.scrub.interval.ms': 1000,
    'millrace.scrub.bytes.per.second.max': 200 << 20,
    'millrace.journal.bytes': 16 << 20,
  }
  const cluster = await new Cluster(directory, { settings, launch: () => ({ shards: 2 }) }).startAll()
  const traffic = await Traffic.start(cluster)
  const untilWell = () =>
    retry(async () => {
      const { code, stdout } = await run(millraceCommand(['status', '-b', cluster.addressOf(1)]))
      if (code !== 0) throw new Error(stdout)
    }, HEALING_MS_MAX)

  for (let round = 1; round <= rounds; round++) {
    const id = random.oneOf(cluster.ids)
    const state = random.oneOf(STATES)
    const writing = traffic.write()
    if (state === 'stopped') await cluster.stop(id)
    if (state === 'killed') await cluster.kill(id)
    const { topic, description } = harmOne(cluster.dataOf(id), state === 'running', random)
    say(`${round}: node ${id}, ${state}: ${description}`)
    if (state !== 'running') await cluster.start(id)
    await writing
    await retry(() => traffic.requireWhole(id, topic), HEALING_MS_MAX)
    await untilWell()
  }

  for (const id of cluster.ids)
    for (const topic of TOPICS) await retry(() => traffic.requireWhole(id, topic), HEALING_MS_MAX)
  check(
    true,
    `after ${rounds} damages every node serves all ${traffic.count} acknowledged records, and the group has its offset`,
  )
  await traffic.close()
  await untilWell()
  for (const id of cluster.ids) await cluster.stop(id)
  for (const id of cluster.ids) {
    const { code, stdout } = await run(millraceCommand(['log', 'check', cluster.dataOf(id)]))
    check(code === 0, `log check finds no damage on node ${id}${code === 0 ? '' : `:\n${stdout}`}`)
  }
})
