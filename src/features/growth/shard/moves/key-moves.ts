// Drives a shard's part in moving the keys of compacted topics that grow. README.md explains the phases.
//
// Owner: the shard. Everything that matters is in the metadata and in the logs, so each visit finds anew what this
// shard has to do.

import pLimit from 'p-limit'
import { Pieces } from '../../../../base/memory/pieces.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import type { Uuid } from '../../../../base/model/uuid.ts'
import { LimitedLog } from '../../../../base/observe/limited-log.ts'
import { partitionOf } from '../../../../cluster/metadata/topics.ts'
import type { Brokers } from '../../../../server/shard/inter-broker/broker-requests.ts'
import type { LocalLogs } from '../../../../server/shard/local-logs.ts'
import type { ShardCore } from '../../../../server/shard/shard-core.ts'
import type { PartitionLog } from '../../../../storage/log/partition-log.ts'
import type { PartitionRoute } from '../../../../storage/shard-storage/routes.ts'
import { type Growth, type GrowthStep, SPENT } from '../../model/growth.ts'
import { childrenOfParent, type MoveEvent, type MoveReport } from '../../model/key-moves.ts'
import type { ChildRead, ChildRecords } from '../parent-calls.ts'
import { ChildCopy, type ChildCopyHost, hasWork } from './child-copy.ts'
import { ParentDrop } from './parent-drop.ts'
import { ParentProgress, type ParentProgressOptions } from './parent-progress.ts'
import { failure } from './parent-source.ts'

/** Each copy has a megabyte in memory. */
const COPIES_AT_ONCE = 8
/** With more than one, a read from the disk overlaps the filtering of another. */
const READS_AT_ONCE = 2
const FAILURE_LINES_MAX = 1

export interface KeyMovesOptions extends Omit<ParentProgressOptions, 'turns' | 'onFailure' | 'image' | 'clock'> {
  /** The responses are long, so these connections carry nothing else. */
  readonly toParents: Brokers
  readonly reportMoves: (reports: readonly MoveReport[]) => Promise<void>
}

export class KeyMoves {
  readonly #core: ShardCore
  readonly #logs: LocalLogs
  readonly #reportMoves: KeyMovesOptions['reportMoves']
  readonly #copyHost: ChildCopyHost
  readonly #progressOptions: ParentProgressOptions
  readonly #copies = new Map<PartitionLog, ChildCopy>()
  readonly #progress = new WeakMap<PartitionLog, ParentProgress>()
  readonly #drops = new WeakMap<PartitionLog, ParentDrop>()
  readonly #reports: MoveReport[] = []
  #isReporting = false

  constructor(core: ShardCore, logs: LocalLogs, options: KeyMovesOptions) {
    const { image, clock, arena } = core
    const lines = new LimitedLog(core.log, FAILURE_LINES_MAX, () => clock.nowMs())
    const onFailure = (error: Error, { identity }: PartitionLog) => {
      const fields = { err: error, partition: `${identity.topic}-${identity.partition}` }
      lines.write('error', () => fields, 'the keys of a growing topic could not be copied, which is retried')
    }
    const { toParents, reportMoves } = options
    this.#core = core
    this.#logs = logs
    this.#reportMoves = reportMoves
    this.#copyHost = { core, logs, toParents, onFailure, pieces: new Pieces(arena), turns: pLimit(COPIES_AT_ONCE) }
    this.#progressOptions = { ...options, image, clock, onFailure, turns: pLimit(READS_AT_ONCE) }
  }

  visit(topicId: Uuid, growth: Growth, nowMs: number): void {
    const routes = this.#core.routes.topicById(topicId)?.partitions ?? []
    const dropping = new Set<PartitionLog>()
    for (const step of growth.steps) {
      for (const [parent, { phase }] of step.moves?.entries() ?? []) {
        if (step.cuts[parent] === SPENT) continue
        for (const child of childrenOfParent(step, parent)) this.#copyTo(routes[child], step.cuts[parent]!)

        const log = this.#logOf(routes[parent])
        if (log === null) continue
        if (phase !== 'dropping') this.#advance(log, step, nowMs)
        // A parent of several steps drops their keys one after the other.
        else if (!dropping.has(log) && this.#drop(log, growth, step)) dropping.add(log)
      }
    }
  }

  /** One request is in flight. The reports that are dropped meanwhile come again. */
  send(): void {
    if (this.#reports.length === 0 || this.#isReporting) return
    this.#isReporting = true
    void this.#reportMoves(this.#reports.splice(0)).finally(() => {
      this.#reports.length = 0
      this.#isReporting = false
    })
  }

  close(): void {
    for (const copy of this.#copies.values()) copy.end()
  }

  async childRecords(log: PartitionLog | null, request: ChildRead): Promise<ChildRecords> {
    const error = log?.partition.checkLeaderEpoch(request.currentLeaderEpoch) ?? ErrorCode.NotLeaderOrFollower
    return error === ErrorCode.None ? this.#progressOf(log!).source.read(request) : failure(error)
  }

  #copyTo(route: PartitionRoute | undefined, cut: number): void {
    const log = this.#logOf(route)
    if (log === null || !log.partition.isLeader) return
    // Only a sealed segment is uploaded, and the parent drops no key before the tier has the copy.
    if (log.tier !== null && log.active.baseOffset < cut && log.endOffset >= cut) log.roll()
    // A mirror gets the copy from its source.
    if (log.config.isCopy || this.#copies.has(log) || !hasWork(log)) return

    const copy = new ChildCopy(this.#copyHost, route!, log)
    this.#copies.set(log, copy)
    void copy.run().then(() => {
      this.#copies.delete(log)
      if (this.#copies.size === 0) this.#copyHost.pieces.close()
    })
  }

  #advance(log: PartitionLog, step: GrowthStep, nowMs: number): void {
    if (log.partition.isLeader) this.#progressOf(log).advance(step, nowMs, this.#reporterOf(log, step))
  }

  /** Returns false if this replica has nothing to do for the step. */
  #drop(log: PartitionLog, { hash }: Growth, step: GrowthStep): boolean {
    const { image, nodeId } = this.#core
    const { topicId, partition: parent } = log.identity
    const { partitionEpoch, isr, leader } = partitionOf(image.topics.byId(topicId), parent)!
    const { from, to, cuts, moves } = step
    const move = moves![parent]!
    const isReported = move.partitionEpoch === partitionEpoch && move.droppedBy!.includes(nodeId)
    if (isReported || !isr.includes(nodeId)) return false

    let drop = this.#drops.get(log)
    if (drop?.keys.from !== from || drop.partitionEpoch !== partitionEpoch) {
      drop?.end()
      const keys = { hash, from, to, partition: parent, endOffset: cuts[parent]! }
      drop = new ParentDrop(log, keys, partitionEpoch)
      this.#drops.set(log, drop)
    }
    if (drop.begin()) this.#logs.upkeep.cleanSoon()
    if (drop.isDone(leader === nodeId)) {
      drop.end()
      this.#reporterOf(log, step)('dropped')
    }
    return true
  }

  /** A report counts only in the partition epoch in which its check has begun. */
  #reporterOf({ identity }: PartitionLog, { from }: GrowthStep): (event: MoveEvent) => void {
    const { image, nodeId: brokerId } = this.#core
    const { topicId, partition: parent } = identity
    const { partitionEpoch } = partitionOf(image.topics.byId(topicId), parent)!
    return (event) => this.#reports.push({ topicId, from, parent, event, brokerId, partitionEpoch })
  }

  #progressOf(log: PartitionLog): ParentProgress {
    if (this.#progress.get(log)?.source.leaderEpoch !== log.partition.leaderEpoch)
      this.#progress.set(log, new ParentProgress(log, this.#progressOptions))
    return this.#progress.get(log)!
  }

  #logOf(route: PartitionRoute | undefined): PartitionLog | null {
    const { shardIndex, routes } = this.#core
    const log = route?.shard === shardIndex && route.moved === null ? routes.logOf(route) : null
    return log === null || log.isClosed || log.isMoving || log.isTruncating ? null : log
  }
}
