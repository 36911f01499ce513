// Does anything get lost in silence when the disk of one node at a time damages a file of any kind?
//
//   npm run verify -- damage [--alone] [--rounds 200] [--seed N] [--small]
//
// Three nodes take records and offset commits. In each round one file of one node is damaged while that node runs, is
// stopped or is killed. Afterwards that node must serve every acknowledged record, and the group must have its offset.
// In the end every node must serve everything, and `log check` must find nothing.
//
// Some rounds only take a file or a directory away for a while, give it another owner, or make it fail with EIO or
// EBADMSG. The node must start, and either mend that or name the file. It has all records once the file is back.
//
// With --alone there is a single node. It may lack the records that `topic accept-loss` names, and uses no offset
// twice.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { millraceCommand } from '../kit/broker-process.ts'
import { Cluster } from '../kit/cluster.ts'
import { Random } from '../kit/random.ts'
import { run } from '../kit/run.ts'
import { type NodeSettings, QUICK_SETTINGS } from '../kit/settings.ts'
import { retry } from '../kit/until.ts'
import { BadInode } from './damage/bad-inode.ts'
import { harmOne } from './damage/harms.ts'
import { WITHOUT_PRIVILEGES } from './damage/mishaps.ts'
import { INTERNAL_TOPICS, TOPICS, Traffic } from './damage/traffic.ts'
import { SEED_OPTION, verify } from './lib/verify.ts'

const SMALL_ROUNDS = 15
const HEALING_MS_MAX = 40_000
const STATES = ['running', 'running', 'stopped', 'killed'] as const
const OPTIONS = {
  alone: { type: 'boolean', default: false },
  rounds: { type: 'string', default: '200' },
  seed: SEED_OPTION,
} as const

class SingleNode extends Cluster {
  override settingsOf(id: number): NodeSettings {
    const {
      'controller.quorum.voters': _,
      'controller.listener.names': __,
      'process.roles': ___,
      ...settings
    } = super.settingsOf(id)
    const listeners = `PLAINTEXT://${this.addressOf(id)}`
    return { ...settings, listeners, 'advertised.listeners': listeners }
  }

  override async format(): Promise<void> {}
}

await verify('damage', OPTIONS, async ({ small, alone: isAlone, ...flags }, { directory, say, check }) => {
  const seed = Number(flags.seed)
  const rounds = small ? SMALL_ROUNDS : Number(flags.rounds)
  const random = new Random(seed)

  mkdirSync(join(directory, 'tier'))
  const settings = {
    ...QUICK_SETTINGS,
    'min.insync.replicas': isAlone ? 1 : 2,
    'offsets.topic.num.partitions': 1,
    'offsets.topic.replication.factor': isAlone ? 1 : 3,
    'transaction.state.log.num.partitions': 1,
    'log.cleaner.backoff.ms': 500,
    'remote.log.manager.task.interval.ms': 500,
    'millrace.tier.url': `file://${join(directory, 'tier')}`,
    'millrace.scrub.interval.ms': 1000,
    'millrace.scrub.bytes.per.second.max': 200 << 20,
    'millrace.journal.bytes': 16 << 20,
  }
  const inodes = new BadInode(directory)
  const options = {
    settings,
    launch: () => ({ shards: 2, tracer: WITHOUT_PRIVILEGES, environment: inodes.environment }),
  }
  const cluster = await (isAlone
    ? new SingleNode(directory, { ...options, ids: [1] })
    : new Cluster(directory, options)
  ).startAll()
  const traffic = await Traffic.start(cluster)
  const command = (...words: string[]) => run(millraceCommand([...words, '-b', cluster.addressOf(1)]))
  const requireWell = async (id: number, topics: readonly string[], mayLose = isAlone) => {
    const { code, stdout } = await command('status')
    if (mayLose && stdout.includes('accept-loss')) {
      const losses = JSON.parse((await command('topic', 'accept-loss', '--all', '--json')).stdout)
      for (const { topic, holes } of losses) say(`   ${topic} has lost ${JSON.stringify(holes)}`)
      await traffic.onLoss(losses)
    }
    if (code !== 0) throw new Error(stdout)
    for (const topic of topics) await traffic.requireWhole(id, topic)
  }
  const untilWell = (id: number, topics: readonly string[] = []) => retry(() => requireWell(id, topics), HEALING_MS_MAX)
  /** Resolves to whether the node has named a file that it needs. */
  const needsFile = async (id: number, topics: readonly string[]) => {
    const { stdout } = await command('status')
    const named = /^.*(is offline on node|its repair fails|no other replica gives).*$/m.exec(stdout)?.[0]
    if (named?.includes(cluster.dataOf(id))) say(`   ${named.trim().replaceAll(`${directory}/`, '')}`)
    else await requireWell(id, topics, false)
    return named !== undefined
  }

  for (let round = 1; round <= rounds; round++) {
    const id = random.oneOf(cluster.ids)
    const state = random.oneOf(STATES)
    // A single node is idle when it is killed: nothing tells damage to the writes of its last 100 ms from a torn write.
    const writing = isAlone ? await traffic.write().then(() => untilWell(id)) : traffic.write()
    if (state === 'stopped') await cluster.stop(id)
    if (state === 'killed') await cluster.kill(id)
    const { topics, isLatent, description, undo, losesNothing } = harmOne(
      cluster.dataOf(id),
      { state, isAlone },
      inodes,
      random,
    )
    say(`${round}: node ${id}, ${state}: ${description}`)
    // The next round may damage this file's copy, and two faults at once are not the question here.
    if (state === 'running' && isLatent) {
      await writing
      await untilWell(id, topics)
      await cluster.kill(id)
    }
    if (!cluster.running.includes(id)) await cluster.start(id)
    await writing
    if (losesNothing) {
      const isNeeded = await retry(() => needsFile(id, topics), HEALING_MS_MAX)
      await (random.chance(2) ? cluster.stop(id) : cluster.kill(id))
      if (!isNeeded) say('   the node has done without it')
      undo!()
      await cluster.start(id)
      await retry(() => requireWell(id, topics, false), HEALING_MS_MAX)
    } else {
      await untilWell(id, topics)
      undo?.()
    }
  }

  for (const id of cluster.ids) await untilWell(id, [...TOPICS, ...INTERNAL_TOPICS])
  const outcome = isAlone
    ? `the node serves all but the ${traffic.lostCount} that it has named`
    : 'every node serves all, and the group has its offset'
  check(
    isAlone || traffic.lostCount === 0,
    `after ${rounds} damages and ${traffic.count} acknowledged records ${outcome}`,
  )
  await traffic.close()
  await untilWell(1)
  for (const id of cluster.ids) await cluster.stop(id)
  for (const id of cluster.ids) {
    const { code, stdout } = await run(millraceCommand(['log', 'check', cluster.dataOf(id)]))
    check(code === 0, `log check finds no damage on node ${id}${code === 0 ? '' : `:\n${stdout}`}`)
  }
})
