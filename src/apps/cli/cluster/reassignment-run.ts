// Reassigns partitions, a few at a time, until the cluster meets the goal. It keeps no state: each poll of the cluster
// shows what is left to do. So it can be stopped at any time and the next run resumes, and a broker that restarts only
// makes it wait.

import type { Clock } from '../../../base/lib/env.ts'
import { electLeadersApi } from '../../../base/wire/generated/43-elect-leaders.ts'
import { alterPartitionReassignmentsApi } from '../../../base/wire/generated/45-alter-partition-reassignments.ts'
import { balanceOf } from '../../../client/admin/balance.ts'
import { errorLines } from '../../../client/admin/errors.ts'
import type { Client } from '../../../client/client.ts'
import { byTopic, nameOf, topicRows } from '../../../client/partitions.ts'
import { NO_TIMEOUT } from '../../../client/routing/brokers.ts'
import type { Amount } from '../progress.ts'
import { usingCluster } from '../remote.ts'
import { findBlockedCopies } from './blocked-copies.ts'
import { abandonedOn } from './last-replicas.ts'
import {
  brokerOf,
  type Copied,
  type FoundPartition,
  findCopied,
  findPlacement,
  hasReplicaOn,
  isReassigning,
  type Placement,
} from './placement.ts'
import { type Goal, isClosed, planReassignments, type Reassignment, roomFor } from './plan.ts'

const TIMEOUT_MS = 30_000
const POLL_MS = 500
/**
 * The wait between polls is this many times as long as a poll, which bounds the load however many partitions there are.
 */
const WAIT_PER_POLL = 2
/** The run gives up when it is blocked and has made no progress for this long. */
const STANDSTILL_MS_MAX = 60_000
/** A hindrance is told once it has lasted this long. One that is shorter may be a mere election. */
const NOTICE_MS = 3000
const PREFERRED = 0
/** Only this many hindrances are named. The others are counted. */
const NAMED_MAX = 10

export interface RunOptions {
  readonly clock: Pick<Clock, 'nowMs' | 'sleep'>
  /** Runs the action with a broker, and again with another if that fails. */
  withBroker<Found>(action: (client: Client) => Promise<Found>): Promise<Found>
  readonly goal: Goal
  /** The number of partitions that are reassigned at a time. */
  readonly atOnce: number
  /** The records that only the leaving broker has may be given up, if it is dead. */
  readonly acceptsLoss: boolean
  /** Has the controller do the work. Resolves to what blocks it, or to null if this run has to do it. */
  delegate?(client: Client, placement: Placement): Promise<readonly string[] | null>
  /** Runs in each poll before reassignments begin, and resolves to further hindrances. */
  prepare?(client: Client, placement: Placement): Promise<readonly string[]>
  /** Prints a line for the user. */
  print(line: string): void
  /** Tells the user what the run waits for, also if the output is JSON. */
  prompt(line: string): void
  /** It gets null when no reassignment is left. */
  onProgress(amount: Amount | null): void
}

export interface RunResult {
  readonly partitions: number
  /** The reasons why some partitions do not meet the goal. It is empty if all do. */
  readonly hindrances: readonly string[]
}

interface Poll {
  readonly partitions: number
  readonly pending: readonly FoundPartition[]
  readonly reassigning: number
  readonly copied: Copied
  readonly hindrances: readonly string[]
  readonly hasTooFewBrokers: boolean
}

/** Resolves when every partition meets the goal with all replicas in sync, or when the run is blocked. */
export async function runReassignments(options: RunOptions): Promise<RunResult> {
  const { clock, goal, onProgress, withBroker } = options
  let total = 0
  let state = ''
  let changedMs = clock.nowMs()
  const tell = teller(options)
  for (;;) {
    let beganMs = 0
    const found = await withBroker((client) => {
      beganMs = clock.nowMs()
      return poll(client, options, total === 0)
    })
    if (total === 0 && found.hasTooFewBrokers) return { partitions: 0, hindrances: found.hindrances }
    total = Math.max(total, goal.leaving === null ? found.partitions : found.pending.length)
    const { pending, hindrances, copied, reassigning } = found
    if (pending.length === 0) {
      onProgress(null)
      if (total > 0) await withBroker(electPreferredLeaders)
      return { partitions: total, hindrances: [] }
    }
    const now = `${pending.length} ${copied.bytes} ${pending.map(({ inSync }) => inSync.length)}`
    if (now !== state) changedMs = clock.nowMs()
    state = now
    onProgress({ done: total - pending.length, total, unit: 'partitions', detail: detailOf(reassigning, copied) })
    tell(hindrances)
    if (hindrances.length > 0 && clock.nowMs() - changedMs > STANDSTILL_MS_MAX) return { partitions: total, hindrances }
    await clock.sleep(Math.max(POLL_MS, WAIT_PER_POLL * (clock.nowMs() - beganMs)))
  }
}

/** Returns a function that takes the hindrances of each poll, and tells each lasting one once. */
function teller({ clock, prompt }: RunOptions): (hindrances: readonly string[]) => void {
  const told = new Set<string>()
  let foundMs = new Map<string, number>()
  return (hindrances) => {
    foundMs = new Map(hindrances.map((text) => [text, foundMs.get(text) ?? clock.nowMs()]))
    for (const [text, sinceMs] of foundMs) {
      if (told.has(text) || clock.nowMs() - sinceMs < NOTICE_MS) continue
      told.add(text)
      prompt(`waiting: ${text}`)
    }
  }
}

/**
 * Finds what is left to do, and starts as many reassignments as may run at a time. A run that is refused starts none.
 */
async function poll(client: Client, options: RunOptions, isFirst: boolean): Promise<Poll> {
  const { goal, atOnce, acceptsLoss, delegate, prepare } = options
  const placement = await findPlacement(client)
  const { partitions } = placement
  const brokers = await withRefusals(client, placement.brokers)
  const reassignments = planReassignments(brokers, partitions, goal)
  const planned = new Set(reassignments.map(nameOf))
  const pending = partitions.filter((each) => planned.has(nameOf(each)) || !meetsGoal(each, goal))
  const reassigning = pending.filter(isReassigning)
  const abandoned = new Set(acceptsLoss && goal.leaving !== null ? abandonedOn(placement, goal.leaving) : [])
  const offline = new Set(partitions.filter((each) => each.leader === null && !abandoned.has(each)).map(nameOf))
  const shortage = brokerShortage(brokers, pending, goal)
  const isRefused = isFirst && shortage.length > 0
  const obstacles = isRefused ? null : ((await delegate?.(client, placement)) ?? null)
  const unprepared = isRefused ? [] : ((await prepare?.(client, placement)) ?? [])
  const begun = (isRefused || obstacles !== null ? [] : reassignments)
    .filter((reassignment) => !offline.has(nameOf(reassignment)))
    .slice(0, Math.max(0, atOnce - reassigning.length))
  const errors = await begin(client, begun)
  // An unclean election can put the whole target in sync, but only the next change of the partition completes it.
  if (goal.leaving !== null && obstacles === null && !isRefused) await begin(client, reassigning.filter(isTargetInSync))
  const [copied, blockedCopies] = await usingCluster(client, NO_TIMEOUT, (cluster) =>
    Promise.all([findCopied(cluster, reassigning), findBlockedCopies(cluster, reassigning, goal.leaving)]),
  )
  return {
    partitions: partitions.length,
    pending,
    reassigning: reassigning.length + begun.length - errors.length,
    copied,
    hindrances: [
      ...errors,
      ...shortage,
      ...(obstacles ?? []),
      ...unprepared,
      ...blockedCopies,
      ...hindrancesOf(placement, pending, options),
    ],
    hasTooFewBrokers: shortage.length > 0,
  }
}

/** Only a controller with a balancer knows more of the brokers than whether they are fenced. */
async function withRefusals(client: Client, brokers: Placement['brokers']): Promise<Placement['brokers']> {
  const known = (await balanceOf(client))?.brokers ?? []
  return brokers.map((each) => ({ ...each, refusal: known.find(({ node }) => node === each.id)?.refusal ?? null }))
}

function meetsGoal(each: FoundPartition, { leaving, replicationFactor }: Goal): boolean {
  const { replicas, inSync } = each
  if (leaving !== null) return !hasReplicaOn(each, leaving)
  return (
    !isReassigning(each) && replicas.every((id) => inSync.includes(id)) && replicas.length >= (replicationFactor ?? 1)
  )
}

/** Resolves to the errors. */
async function begin(client: Client, reassignments: readonly Reassignment[]): Promise<string[]> {
  if (reassignments.length === 0) return []
  const { errorCode, errorMessage, responses } = await client.request(alterPartitionReassignmentsApi, {
    timeoutMs: TIMEOUT_MS,
    allowReplicationFactorChange: true,
    topics: topicRows(reassignments, ({ replicas }) => ({ replicas: [...replicas] })),
  })
  if (errorCode !== 0) return errorLines('the controller', errorCode, errorMessage)
  return responses.flatMap(({ name: topic, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, errorCode, errorMessage }) =>
      errorLines(nameOf({ topic, partition }), errorCode, errorMessage),
    ),
  )
}

/** Elects the preferred leaders that are in sync. The controller would do so too, but minutes later. */
export async function electPreferredLeaders(client: Client, only?: number): Promise<void> {
  const { partitions } = await findPlacement(client)
  const led = partitions.filter(
    ({ leader, replicas, inSync }) =>
      leader !== replicas[0] && (only ?? replicas[0]) === replicas[0] && inSync.includes(replicas[0]!),
  )
  if (led.length === 0) return
  await client.request(electLeadersApi, {
    electionType: PREFERRED,
    topicPartitions: byTopic(led),
    timeoutMs: TIMEOUT_MS,
  })
}

/** Each replica of a partition needs a different broker. */
function brokerShortage(
  brokers: Placement['brokers'],
  pending: readonly FoundPartition[],
  { replicationFactor, leaving }: Goal,
): string[] {
  const wanted = replicationFactor ?? pending.reduce((most, { replicas }) => Math.max(most, replicas.length), 0)
  const room = roomFor(brokers, leaving)
  const needs = `replication factor ${wanted} needs ${wanted} unfenced brokers${leaving === null ? '' : ` besides broker ${leaving}`}`
  const adviceFor = (count: number) =>
    `Start or add a broker${leaving !== null && count > 0 ? `, or pass --replication-factor ${count}` : ''}`
  if (room < wanted) return [`${needs}: there are ${room}. ${adviceFor(room)}`]

  // A closed broker keeps the replicas that it has.
  const closed = brokers.filter((each) => each.isServing && each.id !== leaving && isClosed(each))
  const isShort = ({ replicas }: FoundPartition) =>
    room - closed.filter(({ id }) => !replicas.includes(id)).length < (replicationFactor ?? replicas.length)
  if (!pending.some(isShort)) return []
  const reasons = closed.map(({ id, refusal }) => `broker ${id} is ${refusal}`).join(', and ')
  const other = closed.find(({ refusal }) => refusal === 'leaving')
  const keep = other === undefined ? '' : `, or run millrace cluster undrain ${other.id}`
  return [`${needs}: there are ${room}, but ${reasons}. ${adviceFor(room - closed.length)}${keep}`]
}

function hindrancesOf(placement: Placement, pending: readonly FoundPartition[], options: RunOptions): string[] {
  const { brokers, partitions } = placement
  const found: string[] = []
  for (const { id, isServing } of brokers) {
    const waiting = pending.filter((each) => hasReplicaOn(each, id) && (each.leader === null || isAwaited(each, id)))
    if (isServing || id === options.goal.leaving || waiting.length === 0) continue
    found.push(
      `broker ${id} is fenced, and ${waiting.length} of ${partitions.length} partitions wait for it: start it, or if ` +
        `it is gone for good, run millrace cluster remove ${id}`,
    )
  }
  const offline = pending.filter(({ leader }) => leader === null)
  for (const { topic, partition, replicas, removing } of offline) {
    found.push(
      `${nameOf({ topic, partition })} has no leader: its replicas are on ${[...replicas, ...removing].join(', ')}`,
    )
  }
  const left = found.length - NAMED_MAX
  const named = left > 0 ? [...found.slice(0, NAMED_MAX), `and ${left} more like these`] : found
  return offline.length === 0 ? named : [...named, offlineAdvice(placement, options)]
}

function isTargetInSync({ leader, replicas, inSync }: FoundPartition): boolean {
  return leader !== null && replicas.every((id) => inSync.includes(id))
}

function isAwaited({ replicas, inSync }: FoundPartition, id: number): boolean {
  return replicas.includes(id) && !inSync.includes(id)
}

function offlineAdvice(
  placement: Placement,
  { goal: { leaving, replicationFactor }, acceptsLoss }: RunOptions,
): string {
  const seeStatus = 'millrace status says what a partition without a leader needs'
  if (leaving === null || acceptsLoss || brokerOf(placement, leaving)?.isServing) return seeStatus

  const factor = replicationFactor === null ? '' : ` --replication-factor ${replicationFactor}`
  return (
    `to keep the records that only node ${leaving} has, start it. To give them up, run ` +
    `millrace cluster remove ${leaving}${factor} --accept-loss`
  )
}

export function detailOf(reassigning: number, { bytes, bytesMax }: Copied): string {
  return `${reassigning} being reassigned${bytesMax > 0 ? `: ${megabytes(bytes)} of ${megabytes(bytesMax)} MB copied` : ''}`
}

const megabytes = (bytes: number) => Math.ceil(bytes / 1e6)
