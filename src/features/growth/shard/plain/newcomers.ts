// Keeps the first batches of a connection out of a child until the producer's older records have come from its parents.
//
// A producer that learns of a growth sends a key's next record to the child, while earlier ones may still be in its
// queue for the parent, or in the parent's relay. No request says which connections are one producer's. But its older
// records have no later timestamps than its first batch here, and another producer's strays soon do.
//
// Owner: the shard of the children. One object serves one topic.

import { setNewest } from '../../../../base/lib/set-newest.ts'
import type { Uuid } from '../../../../base/model/uuid.ts'
import { partitionOf } from '../../../../cluster/metadata/topics.ts'
import type { ShardCore } from '../../../../server/shard/shard-core.ts'
import type { OfferedBatch } from '../../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../../storage/log/partition-log.ts'
import type { Growth, SteadyParent } from '../../model/growth.ts'
import { growthPolicyIn } from '../growth-policy.ts'
import { ancestorsOf, isOpenChild } from '../placement.ts'
import { STILL_GROWING } from '../refusals.ts'
import type { Waiting } from './waiting.ts'
import { Departures, postpone, QUIET_MS } from './waiting.ts'

const POLL_MS = 100
/** A producer with timestamps of its own may send old-looking strays for minutes, and must not stop the others. */
const OLD_STRAYS_MS_MAX = 5000
/** A connection that is forgotten only waits once more. */
const CONNECTIONS_MAX = 10_000

/** Resolves to what the broker says of the parents that it leads, or to null if it does not respond. */
export type AskLeader = (brokerId: number, topicId: Uuid) => Promise<readonly SteadyParent[] | 'relays nothing' | null>

export interface NewcomersHost {
  readonly core: Pick<ShardCore, 'clock' | 'image' | 'nowMs'>
  readonly askLeader: AskLeader
  readonly isClosed: boolean
}

/** A connection's first batch for any of a step's children shows that its producer has learnt of that step. */
interface Learnt {
  readonly atMs: number
  /** The producer's older records have no later timestamp. */
  readonly timestamp: number
}

interface Queue {
  readonly learnt: Learnt
  readonly batches: Waiting[]
  /** Since this time only the strays of steady parents have kept it waiting. */
  steadySinceMs: number
}

export class Newcomers {
  readonly #host: NewcomersHost
  readonly #topicId: Uuid
  /** By connection and step. */
  readonly #learnt = new Map<string, Learnt>()
  /** By child, the connections that need not wait any more. */
  readonly #admitted = new WeakMap<PartitionLog, Map<number, true>>()
  /** By child and connection. */
  readonly #queues = new Map<PartitionLog, Map<number, Queue>>()
  readonly #departures = new WeakMap<PartitionLog, Departures>()
  /** The brokers that have a question in flight. */
  readonly #asked = new Set<number>()
  /** The last response of each broker, with the time of its question. */
  readonly #answers = new Map<number, { readonly askedMs: number; readonly parents: Awaited<ReturnType<AskLeader>> }>()
  #isPolling = false

  constructor(host: NewcomersHost, topicId: Uuid) {
    this.#host = host
    this.#topicId = topicId
  }

  get isEmpty(): boolean {
    return this.#queues.size === 0
  }

  isWaiting(log: PartitionLog, connectionId: number): boolean {
    return this.#queues.get(log)?.has(connectionId) === true
  }

  isAdmitted(log: PartitionLog, connectionId: number): boolean {
    return this.#admitted.get(log)?.has(connectionId) === true
  }

  /** A child of one step may be a parent in a later one. The batches that wait in it are then strays on their way. */
  oldestTimestamp(log: PartitionLog, nowMs: number): number {
    const waiting = [...(this.#queues.get(log)?.values() ?? [])].flatMap(({ batches }) => batches)
    return this.#departuresOf(log).oldestTimestamp(waiting, nowMs)
  }

  #departuresOf(log: PartitionLog): Departures {
    if (!this.#departures.has(log)) this.#departures.set(log, new Departures())
    return this.#departures.get(log)!
  }

  add(log: PartitionLog, batch: OfferedBatch, { steps }: Growth): void {
    const { connectionId, maxTimestamp } = batch
    const { clock, nowMs } = this.#host.core
    const key = `${connectionId} ${steps.findIndex(({ to }) => log.identity.partition < to)}`
    // The broker's clock covers a producer whose timestamps are those of past events.
    const learnt = this.#learnt.get(key) ?? {
      atMs: nowMs(),
      timestamp: Math.max(maxTimestamp, clock.wallMs()),
    }
    setNewest(this.#learnt, key, learnt, CONNECTIONS_MAX)
    const queues = this.#queues.get(log) ?? new Map<number, Queue>()
    const queue = queues.get(connectionId) ?? { learnt, batches: [], steadySinceMs: nowMs() }
    this.#queues.set(log, queues.set(connectionId, queue))
    queue.batches.push(postpone(batch, nowMs()))
    if (!this.#isPolling) void this.#poll()
  }

  /** The logs still take batches now. */
  onClosing(): void {
    this.#review(false)
  }

  async #poll(): Promise<void> {
    this.#isPolling = true
    // The caller is the append path, in which no batch may be resumed.
    await Promise.resolve()
    for (this.#review(true); this.#queues.size > 0; this.#review(true)) await this.#host.core.clock.sleep(POLL_MS)
    this.#isPolling = false
  }

  #review(mayAsk: boolean): void {
    const nowMs = this.#host.core.clock.nowMs()
    for (const [log, queues] of this.#queues) {
      for (const [connectionId, queue] of queues) {
        const isOverdue = this.#host.isClosed || nowMs >= queue.batches[0]!.deadlineMs
        const isLost = log.isClosed || !log.partition.isLeader
        if (!isOverdue && !isLost && !this.#mayPass(log, queue, nowMs, mayAsk)) continue
        queues.delete(connectionId)
        this.#departuresOf(log).add(queue.batches, nowMs)
        // A producer with acks=0 would never learn of a refusal, so its batches rather lose their order.
        const isRefused = isOverdue && (queue.batches[0]!.acks !== 0 || !isOpen(log))
        if (!isRefused && !isLost) this.#admit(log, connectionId)
        // A log that is not led here any more gives the batches its usual error.
        for (const { batch } of queue.batches) {
          if (isRefused) batch.finish(STILL_GROWING)
          else batch.resume()
        }
      }
      if (queues.size === 0) this.#queues.delete(log)
    }
  }

  #admit(log: PartitionLog, connectionId: number): void {
    setNewest(
      this.#admitted.getOrInsertComputed(log, () => new Map()),
      connectionId,
      true,
      CONNECTIONS_MAX,
    )
  }

  #mayPass(log: PartitionLog, queue: Queue, nowMs: number, mayAsk: boolean): boolean {
    const shown = growthPolicyIn(log.policies)?.shown
    if (!shown) return true
    if (isOpen(log) && shown.acceptsStrays) return true
    const oldest = ancestorsOf(shown.growth, log.identity.partition).map((parent) =>
      this.#oldestStrayIn(parent, queue.learnt, nowMs, mayAsk),
    )
    if (!isOpen(log) || oldest.includes(undefined)) {
      queue.steadySinceMs = nowMs
      return false
    }
    const hasOldStrays = oldest.some((timestamp) => timestamp !== null && timestamp! <= queue.learnt.timestamp)
    return !hasOldStrays || nowMs >= queue.steadySinceMs + OLD_STRAYS_MS_MAX
  }

  /** Returns null if the parent has no stray, and undefined while that is unknown. */
  #oldestStrayIn(parent: number, learnt: Learnt, nowMs: number, mayAsk: boolean): number | null | undefined {
    const leader = partitionOf(this.#host.core.image.topics.byId(this.#topicId), parent)?.leader ?? -1
    if (leader < 0) return undefined
    if (mayAsk) void this.#ask(leader, nowMs)
    const answer = this.#answers.get(leader)
    if (answer?.parents === 'relays nothing') return null
    // The older records had QUIET_MS to reach the parent before the question did.
    if (answer === undefined || answer.askedMs < Math.max(learnt.atMs + QUIET_MS, nowMs - QUIET_MS)) return undefined
    return answer.parents?.find(({ partition }) => partition === parent)?.oldestStrayMs
  }

  async #ask(leader: number, askedMs: number): Promise<void> {
    if (this.#asked.has(leader)) return
    this.#asked.add(leader)
    this.#answers.set(leader, { askedMs, parents: await this.#host.askLeader(leader, this.#topicId) })
    this.#asked.delete(leader)
    this.#review(false)
  }
}

function isOpen(child: PartitionLog): boolean {
  const shown = growthPolicyIn(child.policies)?.shown
  return !shown || isOpenChild(shown.growth, child)
}
