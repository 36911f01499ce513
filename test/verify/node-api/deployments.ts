// Jobs with long waits, while their workers and their brokers are replaced one by one with clean stops.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, upTo } from '../../apps/node-api/package.ts'
import { startCluster } from '../../kit/cluster.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { Random } from '../../kit/random.ts'
import { until } from '../../kit/until.ts'
import { untilInSync } from '../lib/cluster-admin.ts'
import { type Report, ROOT } from '../lib/verify.ts'

const PARTITIONS = 6
const JOBS_A_ROUND = 40
/** A round takes a few seconds, so a wait outlasts several workers and leaders. */
const WAIT_MS_MAX = 20_000
/** A worker learns within this time after a handler's end that its leader has not taken it. */
const NOTICE_MS = 1000
const END_MS_MAX = 600_000

interface Run {
  readonly worker: number
  readonly job: string
  readonly how: 'done' | 'failed' | 'put off' | 'stopped' | 'lost' | 'unconfirmed' | 'ready'
  readonly deliveryCount: number
  readonly beganMs: number
  readonly endedMs: number
  readonly waitMs: number
}

export async function deployments(report: Report, isSmall: boolean, seed: number): Promise<void> {
  const random = new Random(seed)
  const cluster = await startCluster(join(report.directory, 'cluster'))
  const bootstrap = cluster.ids.map(cluster.addressOf).join()
  const log = await connect({ bootstrap, onNotice() {} })
  const jobs = await log.topic('jobs', { partitions: PARTITIONS, replicas: 3 })
  const path = join(report.directory, 'runs')
  writeFileSync(path, '')
  const notes = (): Run[] =>
    readFileSync(path, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line))

  async function launch(): Promise<NodeProcess> {
    const given = { bootstrap, path, seed: random.below(1e9), waitMsMax: WAIT_MS_MAX }
    const command = [process.execPath, join(ROOT, 'test/verify/node-api/deployed-worker.mjs'), JSON.stringify(given)]
    const worker = new NodeProcess(command, { stderrPath: `${path}.stderr` })
    await until(() => notes().some((each) => each.how === 'ready' && each.worker === given.seed), END_MS_MAX)
    return worker
  }

  const rounds = isSmall ? 6 : 24
  const workers = [await launch(), await launch()]
  report.say(`seed ${seed}: ${rounds} deployments of a worker, and ${rounds / 2} of a broker`)
  for (const round of upTo(rounds)) {
    workers.push(await launch())
    const records = upTo(JOBS_A_ROUND).map(() => ({ value: 'a' }))
    await Promise.all(upTo(PARTITIONS).map((partition) => jobs.appendMany(partition, records)))
    await sleep(random.below(500))
    await workers.shift()!.stop()
    if (round % 2 === 1) continue
    const id = random.oneOf(cluster.ids)
    await cluster.stop(id)
    await cluster.start(id)
    await untilInSync(cluster, 1, ['jobs', '__share_group_state', '__consumer_offsets'], END_MS_MAX)
  }

  const total = rounds * JOBS_A_ROUND * PARTITIONS
  const doneCount = () => new Set(notes().flatMap(({ how, job }) => (how === 'done' ? job : []))).size
  await until(() => sleep(500).then(() => doneCount() === total), END_MS_MAX)
  await Promise.all([log.close(), ...workers.map((worker) => worker.stop())])
  await cluster.close()
  audit(notes(), total, report)
}

/**
 * A leader that changes ends its locks, and with them what their holders were about to say. Such a job may come early,
 * and its failure may not count. Nothing excuses an attempt too many.
 */
function audit(notes: readonly Run[], total: number, { check }: Report): void {
  const doubts = notes.filter(({ how }) => how === 'unconfirmed')
  const isDoubted = ({ how, worker, beganMs, endedMs }: Run) =>
    how === 'lost' ||
    doubts.some((each) => each.worker === worker && each.endedMs >= beganMs && each.endedMs <= endedMs + NOTICE_MS)
  const runs = notes.filter(({ job }) => job !== undefined).sort((a, b) => a.beganMs - b.beganMs)
  const jobs = new Map<string, { least: number; most: number; dueMs: number; isSure: boolean }>()
  const early: Run[] = []
  let excusedCount = 0
  const miscounted: Run[] = []
  for (const run of runs) {
    const job = jobs.get(run.job) ?? { least: 1, most: 1, dueMs: 0, isSure: true }
    if (run.beganMs < job.dueMs && job.isSure) early.push(run)
    else if (run.beganMs < job.dueMs) excusedCount++
    if (run.deliveryCount < job.least || run.deliveryCount > job.most) miscounted.push(run)
    const failureCount = Number(run.how === 'failed')
    const isSure = !isDoubted(run)
    const dueMs = run.how === 'lost' || run.waitMs === 0 ? 0 : run.endedMs + run.waitMs
    jobs.set(run.job, { least: job.least + (isSure ? failureCount : 0), most: job.most + failureCount, dueMs, isSure })
  }

  const countOf = (how: Run['how']) => runs.filter((run) => run.how === how).length
  const firstOf = (wrong: readonly Run[]) =>
    wrong.length === 0 ? '' : `, but ${wrong.length}: ${JSON.stringify(wrong[0])}`
  const waits = countOf('failed') + countOf('put off')
  check(
    early.length === 0,
    `${total} jobs are done, and none of ${waits} confirmed waits has ended early${firstOf(early)}`,
  )
  check(
    miscounted.length === 0 && countOf('stopped') > 0,
    `the attempts equal the ${countOf('failed')} failures, beside ${countOf('stopped')} stopped handlers${firstOf(miscounted)}`,
  )
  // The excuse must stay rare, or the first two checks would prove little.
  check(
    excusedCount < waits / 50,
    `${excusedCount} waits were lost, with a notice, because their leader changed just as their handlers ended`,
  )
}
