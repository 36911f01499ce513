// Reassigns partitions, a few at a time, until the cluster meets the goal. It keeps no state: each poll of the cluster shows what is left
// to do. So it can be stopped at any time and the next run resumes, and a broker that restarts only makes it wait.
import { ENDLESS } from '../../client/admin/brokers.ts'
import { refusalOf } from '../../client/admin/errors.ts'
import { byTopic, nameOf } from '../../client/admin/partitions.ts'
import type { Client } from '../../client/client.ts'
import { type Address, ConnectionError } from '../../client/connection.ts'
import type { Clock } from '../../lib/env.ts'
import { electLeadersApi } from '../../wire/generated/43-elect-leaders.ts'
import { alterPartitionReassignmentsApi } from '../../wire/generated/45-alter-partition-reassignments.ts'
import type { Amount } from '../progress.ts'
import { connectToFirst, usingCluster } from '../remote.ts'
import { type Copied, type FoundPartition, findCopied, findPlacement, isMoving, type Placement } from './placement.ts'
import { type Move, planMoves, roomFor, type Wishes } from './plan.ts'

const TIMEOUT_MS = 30_000
const PAUSE_MS = 500
/** The wait between polls is this many times as long as a poll, which bounds the load however many partitions there are. */
const PAUSE_LOOKS = 2
/** The run gives up when it is blocked and has made no progress for this long. */
const STANDSTILL_MS_MAX = 60_000
const PREFERRED = 0
/** Only this many obstacles are named. The others are counted. */
const NAMED_MAX = 10

export interface MoveRunOptions {
  readonly clock: Pick<Clock, 'nowMs' | 'sleep'>
  readonly bootstrap: readonly Address[]
  readonly wishes: Wishes
  /** The number of partitions that are reassigned at a time. */
  readonly atOnce: number
  /** Prints a line for the user. */
  say(line: string): void
  /** It gets null when no reassignment is left. */
  onProgress(amount: Amount | null): void
}

export interface RunResult {
  readonly partitions: number
  /** The reasons why some partitions do not meet the goal. It is empty if all do. */
  readonly hindrances: readonly string[]
}

interface Look {
  readonly partitions: number
  readonly pending: readonly FoundPartition[]
  readonly moving: number
  readonly copied: Copied
  readonly hindrances: readonly string[]
  readonly lacksBrokers: boolean
  /** The brokers for the next poll: the one that served this poll may be stopped by then. */
  readonly bootstrap: readonly Address[]
}

/** Resolves when every partition meets the goal with all replicas in sync, or when the run is blocked. */
export async function moveReplicas(options: MoveRunOptions): Promise<RunResult> {
  const { clock, wishes, onProgress } = options
  let { bootstrap } = options
  let total = 0
  let state = ''
  let changedMs = clock.nowMs()
  for (;;) {
    const beganMs = clock.nowMs()
    const found = await lookPatiently({ ...options, bootstrap }, changedMs)
    if (found !== null) {
      bootstrap = found.bootstrap
      if (total === 0 && found.lacksBrokers) return { partitions: 0, hindrances: found.hindrances }
      total = Math.max(total, wishes.leaving === null ? found.partitions : found.pending.length)
      const { pending, hindrances, copied, moving } = found
      if (pending.length === 0) {
        onProgress(null)
        if (total > 0) await restoreLeaders(bootstrap)
        return { partitions: total, hindrances: [] }
      }
      const now = `${pending.length} ${copied.bytes} ${pending.map(({ inSync }) => inSync.length)}`
      if (now !== state) changedMs = clock.nowMs()
      state = now
      onProgress({ done: total - pending.length, total, unit: 'partitions', detail: detailOf(moving, copied) })
      if (hindrances.length > 0 && clock.nowMs() - changedMs > STANDSTILL_MS_MAX)
        return { partitions: total, hindrances }
    }
    await clock.sleep(Math.max(PAUSE_MS, PAUSE_LOOKS * (clock.nowMs() - beganMs)))
  }
}

/** Resolves to null if no broker is reachable at the moment. */
async function lookPatiently(options: MoveRunOptions, sinceMs: number): Promise<Look | null> {
  try {
    return await withFirst(options.bootstrap, (client) => look(client, options))
  } catch (error) {
    if (!(error instanceof ConnectionError) || options.clock.nowMs() - sinceMs > STANDSTILL_MS_MAX) throw error
    return null
  }
}

/** Finds what is left to do, and starts as many reassignments as may run at a time. */
async function look(client: Client, { wishes, atOnce, bootstrap }: MoveRunOptions): Promise<Look> {
  const placement = await findPlacement(client)
  const { brokers, partitions } = placement
  const moves = planMoves(brokers, partitions, wishes)
  const planned = new Set(moves.map(nameOf))
  const pending = partitions.filter((each) => planned.has(nameOf(each)) || !isAsWished(each, wishes))
  const moving = pending.filter(isMoving)
  const offline = new Set(partitions.filter(({ leader }) => leader === null).map(nameOf))
  const begun = moves.filter((move) => !offline.has(nameOf(move))).slice(0, Math.max(0, atOnce - moving.length))
  const lack = brokersLacking(brokers, pending, wishes)
  const refusals = await begin(client, begun)
  return {
    partitions: partitions.length,
    pending,
    moving: moving.length + begun.length - refusals.length,
    copied: await usingCluster(client, ENDLESS, (cluster) => findCopied(cluster, moving)),
    hindrances: [...refusals, ...lack, ...hindrancesOf(placement, pending, wishes)],
    lacksBrokers: lack.length > 0,
    bootstrap: addressesBeside(wishes.leaving, brokers, bootstrap),
  }
}

function isAsWished(each: FoundPartition, { leaving, replicationFactor }: Wishes): boolean {
  const { replicas, removing, inSync } = each
  if (leaving !== null) return !replicas.includes(leaving) && !removing.includes(leaving)
  return !isMoving(each) && replicas.every((id) => inSync.includes(id)) && replicas.length >= (replicationFactor ?? 1)
}

/** Resolves to the errors. */
async function begin(client: Client, moves: readonly Move[]): Promise<string[]> {
  if (moves.length === 0) return []
  const replicasOf = new Map(moves.map((move) => [nameOf(move), [...move.replicas]]))
  const { errorCode, errorMessage, responses } = await client.request(alterPartitionReassignmentsApi, {
    timeoutMs: TIMEOUT_MS,
    allowReplicationFactorChange: true,
    topics: byTopic(moves).map(({ topic, partitions }) => ({
      name: topic,
      partitions: partitions.map((partition) => ({
        partitionIndex: partition,
        replicas: replicasOf.get(nameOf({ topic, partition }))!,
      })),
    })),
  })
  if (errorCode !== 0) return refusalOf('the controller', errorCode, errorMessage)
  return responses.flatMap(({ name: topic, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, errorCode, errorMessage }) =>
      refusalOf(nameOf({ topic, partition }), errorCode, errorMessage),
    ),
  )
}

/** Returns the unfenced brokers that stay, followed by the addresses that were known before. */
export function addressesBeside(
  leaving: number | null,
  brokers: Placement['brokers'],
  known: readonly Address[],
): readonly Address[] {
  const others = brokers.filter(({ id, isServing }) => isServing && id !== leaving)
  const isOther = (address: Address) => !others.some(({ host, port }) => host === address.host && port === address.port)
  return [...others.map(({ host, port }) => ({ host, port })), ...known.filter(isOther)]
}

/** Elects the preferred leaders that are in sync. The controller would do so too, but minutes later. */
function restoreLeaders(bootstrap: readonly Address[]): Promise<void> {
  return withFirst(bootstrap, async (client) => {
    const { partitions } = await findPlacement(client)
    const led = partitions.filter(
      ({ leader, replicas, inSync }) => leader !== replicas[0] && inSync.includes(replicas[0]!),
    )
    if (led.length === 0) return
    await client.request(electLeadersApi, {
      electionType: PREFERRED,
      topicPartitions: byTopic(led),
      timeoutMs: TIMEOUT_MS,
    })
  })
}

export async function withFirst<Found>(
  bootstrap: readonly Address[],
  action: (client: Client) => Promise<Found>,
): Promise<Found> {
  const client = await connectToFirst(bootstrap)
  try {
    return await action(client)
  } finally {
    client.close()
  }
}

/** Each replica of a partition needs a different broker. */
function brokersLacking(
  brokers: Placement['brokers'],
  pending: readonly FoundPartition[],
  { replicationFactor, leaving }: Wishes,
): string[] {
  const wanted = replicationFactor ?? pending.reduce((most, { replicas }) => Math.max(most, replicas.length), 0)
  const room = roomFor(brokers, leaving)
  if (room >= wanted) return []
  return [
    `replication factor ${wanted} needs ${wanted} unfenced brokers${leaving === null ? '' : ` besides broker ${leaving}`}: there are ${room}`,
  ]
}

function hindrancesOf(
  { brokers, partitions }: Placement,
  pending: readonly FoundPartition[],
  wishes: Wishes,
): string[] {
  const found: string[] = []
  const offline = pending.filter(({ leader }) => leader === null)
  for (const { topic, partition, replicas } of offline) {
    found.push(`${nameOf({ topic, partition })} has no leader: its replicas are on ${replicas.join(', ')}`)
  }
  for (const { id, isServing } of brokers) {
    const waiting = pending.filter((each) => each.replicas.includes(id) && !each.inSync.includes(id))
    if (isServing || id === wishes.leaving || waiting.length === 0) continue
    found.push(`broker ${id} is fenced, and ${waiting.length} of ${partitions.length} partitions wait for it`)
  }
  const left = found.length - NAMED_MAX
  return left > 0 ? [...found.slice(0, NAMED_MAX), `and ${left} more like these`] : found
}

export function detailOf(moving: number, { bytes, bytesMax }: Copied): string {
  return `${moving} being reassigned${bytesMax > 0 ? `: ${megabytes(bytes)} of ${megabytes(bytesMax)} MB copied` : ''}`
}

const megabytes = (bytes: number) => Math.ceil(bytes / 1e6)
