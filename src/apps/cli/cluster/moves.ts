// `millrace cluster moves`: lists the reassignments in progress, waits for them, or cancels them.
// `millrace cluster reassign` begins one.
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { alterPartitionReassignmentsApi } from '../../../base/wire/generated/45-alter-partition-reassignments.ts'
import { balanceOf } from '../../../client/admin/balance.ts'
import { errorLines } from '../../../client/admin/errors.ts'
import { pauseAdvice } from '../../../client/admin/health/judgement.ts'
import type { Balance } from '../../../client/admin/health/report.ts'
import { requireDescribed } from '../../../client/admin/hidden.ts'
import type { Client } from '../../../client/client.ts'
import { nameOf, type TopicPartition, topicRows } from '../../../client/partitions.ts'
import { NO_TIMEOUT } from '../../../client/routing/brokers.ts'
import { type Amount, showingProgress } from '../progress.ts'
import { type Result, usingCluster } from '../remote.ts'
import { table } from '../table.ts'
import type { Terminal } from '../terminal.ts'
import { megabytes, PROGRESS_TITLES, progressCells } from './balance.ts'
import { type FoundPartition, findCopied, findPlacement, isReassigning } from './placement.ts'
import { detailOf, type RunOptions } from './reassignment-run.ts'

const TIMEOUT_MS = 30_000
const POLL_MS = 500
/** The balancer may begin moves until the first of its own is cancelled, so one more pass finds the last ones. */
const CANCEL_PASSES = 2

const NO_MOVES = 'no reassignment is in progress'

export async function listMoves(client: Client): Promise<Result> {
  const { shown: reassigning, all } = await findReassigning(client)
  if (all.length === 0) return { json: [], text: NO_MOVES }
  const hiddenCount = all.length - reassigning.length
  const warnings = hiddenCount === 0 ? [] : [`${hiddenCount} partitions that this user cannot see are being reassigned`]

  const copies = (await balanceOf(client))?.moves.filter(({ progress }) => progress !== undefined) ?? []
  const copyByName = new Map(copies.map((move) => [nameOf(move), move]))
  const json = reassigning.map((each) => {
    const { topic, partition, replicas, adding, removing, inSync } = each
    const copy = copyByName.get(nameOf(each))
    return {
      topic,
      partition,
      replicas,
      adding,
      removing,
      inSync,
      sizeBytes: copy?.sizeBytes,
      progress: copy?.progress,
    }
  })
  const rows = json.map(({ topic, partition, replicas, adding, removing, inSync, sizeBytes, progress }) => [
    topic,
    partition,
    ...[replicas, adding, removing, inSync].map((ids) => ids.join()),
    sizeBytes === undefined ? '' : megabytes(sizeBytes),
    ...progressCells(progress),
  ])
  const titles = ['TOPIC', 'PARTITION', 'REPLICAS', 'ADDING', 'REMOVING', 'ISR', 'MB', ...PROGRESS_TITLES]
  return { json, text: table(titles, rows), warnings }
}

export async function awaitMoves(withBroker: RunOptions['withBroker'], terminal: Terminal): Promise<Result> {
  let amount: Amount | null = null
  let total = 0
  const isDone = async (client: Client) => {
    const { shown, all: reassigning } = await findReassigning(client)
    if (reassigning.length === 0) return true
    total = Math.max(total, reassigning.length)
    const copied = await usingCluster(client, NO_TIMEOUT, (cluster) => findCopied(cluster, shown))
    amount = {
      done: total - reassigning.length,
      total,
      unit: 'partitions',
      detail: detailOf(reassigning.length, copied),
    }
    return false
  }
  const work = async () => {
    while (!(await withBroker(isDone))) await sleep(POLL_MS)
  }
  await showingProgress(terminal, () => amount, work)
  return { json: [], text: NO_MOVES }
}

export async function cancelMoves(client: Client): Promise<Result> {
  let reassigning = (await findReassigning(client)).all
  if (reassigning.length === 0) return { json: { cancelled: 0 }, text: NO_MOVES }
  const before = await balanceOf(client)

  let cancelled = 0
  const errors: string[] = []
  for (let pass = 0; pass < CANCEL_PASSES && reassigning.length > 0; pass++) {
    const outcome = await reassign(client, reassigning, null)
    cancelled += outcome.count
    errors.push(...outcome.errors)
    const tried = new Set(reassigning.map(nameOf))
    reassigning = (await findReassigning(client)).all.filter((each) => !tried.has(nameOf(each)))
  }

  const effects = effectsOnBalancer(before, await balanceOf(client))
  const text = [`cancelled the reassignment of ${cancelled} partitions`, ...effects].join('\n')
  return { json: { cancelled }, text, errors }
}

/** Unlike Apache Kafka's tool, this also takes a broker that is stopped. */
export async function beginMove(
  client: Client,
  where: TopicPartition,
  replicas: readonly number[],
  allowsFewer: boolean,
): Promise<Result> {
  // A user who allows fewer replicas need not know how many there are.
  if (!allowsFewer) await requireDescribed(client, [where.topic], 'comparing its replicas')
  const { partitions } = await findPlacement(client)
  const count = partitions.find((each) => nameOf(each) === nameOf(where))?.replicas.length ?? 0
  if (replicas.length < count && !allowsFewer) {
    const refusal = `${nameOf(where)} has ${count} replicas, and would keep only ${replicas.length}: name all of its new brokers, or pass --allow-fewer`
    return { json: null, text: '', errors: [refusal] }
  }
  const { errors } = await reassign(client, [where], replicas)
  if (errors.length > 0) return { json: null, text: '', errors }
  const text = `${nameOf(where)} is being reassigned to ${replicas.join()}: see millrace cluster moves`
  return { json: { ...where, replicas }, text }
}

/** With null, it cancels. */
async function reassign(client: Client, partitions: readonly TopicPartition[], replicas: readonly number[] | null) {
  const { errorCode, errorMessage, responses } = await client.request(alterPartitionReassignmentsApi, {
    timeoutMs: TIMEOUT_MS,
    allowReplicationFactorChange: true,
    topics: topicRows(partitions, () => ({ replicas: replicas && [...replicas] })),
  })
  if (errorCode !== ErrorCode.None) return { count: 0, errors: errorLines('the controller', errorCode, errorMessage) }

  const errors = responses.flatMap(({ name, partitions: results }) =>
    results.flatMap((each) => errorLines(`${name}-${each.partitionIndex}`, each.errorCode, each.errorMessage)),
  )
  return { count: partitions.length - errors.length, errors }
}

/**
 * The controller keeps the balancer from beginning a cancelled move again: see
 * cluster/controller/balance/cancelled-moves.ts.
 */
function effectsOnBalancer(before: Balance | null, after: Balance | null): string[] {
  if (before === null || after === null) return []
  const wasLeaving = (node: number) => before.brokers.some((each) => each.node === node && each.state === 'leaving')
  const kept = after.brokers.filter(({ node, state }) => state === 'drained' && wasLeaving(node))
  return [
    ...(after.paused === null ? [] : [pauseAdvice(after.paused)]),
    ...kept.map(
      ({ node }) =>
        `the removal of node ${node} has ended, and it is drained: run millrace cluster undrain ${node}, or remove it again`,
    ),
  ]
}

async function findReassigning(client: Client): Promise<{ shown: FoundPartition[]; all: TopicPartition[] }> {
  const { partitions, hiddenMoves } = await findPlacement(client)
  const shown = partitions.filter(isReassigning)
  return { shown, all: [...shown, ...hiddenMoves] }
}
