// One seed's run. A node plays a history on a disk that loses whatever is not fsynced. All along, crashes are sampled
// without disturbing it: the disk as a crash would leave it is saved, with what had been acknowledged by then. Then a
// node starts on each of these disks, is checked, and may go on and crash again, also while it recovers.
//
// Everything comes from the seed: the same seed is the same run.

import { PatientDisk } from '../../../src/base/lib/patient-disk.ts'
import { JournalFiles, settleLastRun } from '../../../src/storage/journal/files.ts'
import { LogStartCheckpoint } from '../../../src/storage/shard-storage/disk/log-start-checkpoint.ts'
import {
  removeDeletedDirectories,
  removeDirectory,
} from '../../../src/storage/shard-storage/disk/renamed-directories.ts'
import { listStrays, settleStrays } from '../../../src/storage/shard-storage/disk/stray-directories.ts'
import { type DiskOperation, FakeDisk, fakeEnv } from '../../cluster/raft/fake-disk.ts'
import { seededRandom } from '../../kit/random.ts'
import { replaceMethod } from '../replace-method.ts'
import { GrowingNode, noEvents, SmallNode } from '../small-node.ts'
import { check, checkStopped, type Found, Violation } from './check.ts'
import { breakDisk, fillDisk, slowDisk } from './faults.ts'
import { History, KIND_NAMES, ROOTS } from './history.ts'
import { rot } from './rot.ts'
import { type DiskCounts, moveByHand, noDiskCounts, TwoDisks } from './two-disks.ts'
import { addTopics, CHECKPOINT_MS, Workload } from './workload.ts'

/** Ticks after a failure: a process may live on for a while. */
const TICKS_AFTER_FAILURE = 30
const CLEANER_BACKOFF = 'log.cleaner.backoff.ms=15'
const ARENA_BYTES = 16 << 20
/** Startup takes longer with more shards. */
const SHARD_COUNTS = [1, 1, 2, 3] as const
/** Roughly how many crashes are sampled in one history. */
const POINTS = 150
const OPERATIONS_A_STEP = 8
/** The largest number of crashes in a row. */
const DEPTH_MAX = 3
const ROTTEN_DISKS = 5
/** On a node with two disks an operator moves partitions after one in this many crashes. */
const MOVED_EVERY = 4
/** One in this many histories has a slow disk. */
const SLOW_EVERY = 3
/** By then a node that gets no more records has sealed its journals. */
const SEAL_TICKS_MAX = 600

/** In these histories even the smallest logs are written once, and they get their records in bursts. */
const isCrowded = (seed: number) => seed % 4 === 2

/** A `restless` node begins and ends shards, and crashes only during those changes. */
export type NodeKind = 'plain' | 'two-disks' | 'restless'

export interface Outcome extends DiskCounts {
  /** Crashes that a node has recovered from, or had to report. */
  points: number
  /** The crashes among those that came during, or soon after, recovery from another crash. */
  repeated: number
  /** Nodes that a failed fsync or write has ended, and nodes whose disk was full for a while. */
  faults: number
  full: number
  /** Restarts after such a failure without a reboot, so with the page cache as the failure left it. */
  cachedRestarts: number
  /** Nodes that were stopped, and started again. */
  stops: number
  /** Corrupted disks, and starts that have found a log damaged by that. */
  rotten: number
  reported: number
  /** Batches that were carried forward in the journal, and batches that replay saw ahead of their predecessors. */
  carriedBatches: number
  batchesAhead: number
  /** Passes of compaction. */
  cleanedLogs: number
  /** How often a log was written once. */
  streamSyncs: number
  /** Bytes written to segments that bypassed the page cache. */
  uncachedBytes: number
  /** Crashes with a journal that had grown, and journals that shrank again. */
  grown: number
  shrunk: number
  /** Truncations that removed something. */
  truncations: number
  /** Partitions that went to another shard. */
  moves: number
  begunShards: number
  endedShards: number
  /** Crashes after which a log had a gap, or an empty batch, from its leader. */
  gaps: number
  emptyBatches: number
  /** Crashes of nodes that followed the leader of a topic: a compacted one, an `os` one, and one with transactions. */
  compactedFollowers: number
  osFollowers: number
  transactionalFollowers: number
}

export function emptyOutcome(): Outcome {
  return {
    ...noDiskCounts(),
    points: 0,
    repeated: 0,
    faults: 0,
    full: 0,
    cachedRestarts: 0,
    stops: 0,
    rotten: 0,
    reported: 0,
    carriedBatches: 0,
    batchesAhead: 0,
    cleanedLogs: 0,
    streamSyncs: 0,
    uncachedBytes: 0,
    grown: 0,
    shrunk: 0,
    truncations: 0,
    moves: 0,
    begunShards: 0,
    endedShards: 0,
    gaps: 0,
    emptyBatches: 0,
    compactedFollowers: 0,
    osFollowers: 0,
    transactionalFollowers: 0,
  }
}

type IsPoint = (operation: DiskOperation | 'read', path: string) => boolean

/** A disk as a crash leaves it, and what must be on it. */
interface Point {
  readonly number: number
  readonly disk: FakeDisk
  readonly history: History
  /** The number of the disk operation that came next. */
  readonly operation: number
}

export class Campaign {
  readonly outcome = emptyOutcome()
  readonly #seed: number
  readonly #stride: number
  readonly #steps: number
  readonly #hasTwoDisks: boolean
  readonly #isRestless: boolean
  /** It belongs to the node that has started last. */
  #disks: TwoDisks | null = null
  readonly #journalBytes: number
  readonly #valueBytesMax: number

  /** With a `stride`, the history is the same, but only one in so many of its crashes is tried. */
  constructor(seed: number, stride = 1, kind: NodeKind = 'plain') {
    this.#hasTwoDisks = kind === 'two-disks'
    this.#isRestless = kind === 'restless'
    const random = seededRandom(seed)
    this.#seed = seed
    this.#stride = stride
    this.#steps = [40, 80, 200][random() % 3]!
    this.#journalBytes = 4 * [16, 16, 32, 64][random() % 4]! * 1024
    this.#valueBytesMax = [50, 200, 900, 2500][random() % 4]!
  }

  /** Rejects with a Violation that says where it was found. */
  async run(): Promise<Outcome> {
    const { outcome } = this
    const undoCount = replaceMethod(
      JournalFiles.prototype,
      'shrink',
      (original: JournalFiles['shrink']) =>
        function (this: JournalFiles): Promise<void> {
          outcome.shrunk++
          return original.call(this)
        },
    )
    return this.#run().finally(undoCount)
  }

  async #run(): Promise<Outcome> {
    const random = seededRandom(this.#seed * 2 + 1)
    const history = new History()
    history.hasTwoDisks = this.#hasTwoDisks
    addTopics(history, random, KIND_NAMES[this.#seed % KIND_NAMES.length]!, this.#valueBytesMax)
    const disk = new FakeDisk()
    const operationsAPoint = Math.ceil((this.#steps * OPERATIONS_A_STEP) / POINTS)
    let workload: Workload | null = null
    // A checkpoint's write and a removal are the steps of a change, so no stride passes over them.
    const isInChange: IsPoint = (operation, path) => {
      if (workload?.isChangingShards !== true || operation === 'read') return false
      const isStep = path.includes('.checkpoint-') && (operation === 'write' || operation === 'remove')
      return isStep || disk.operations % this.#stride === 0
    }
    const points = this.#watch(disk, history, this.#isRestless ? isInChange : () => random() % operationsAPoint === 0)
    const fate = this.#isRestless ? Number.POSITIVE_INFINITY : random() % 8
    if (fate < 2) breakDisk(disk, random)
    else if (fate < 4) fillDisk(disk, random)
    if (this.#seed % SLOW_EVERY === 0) slowDisk(disk, seededRandom(this.#seed))
    let node: SmallNode | null = null
    try {
      node = await this.#start(disk, history, random)
      workload = new Workload(node, history, random, this.#valueBytesMax, isCrowded(this.#seed), this.#disks)
      await (this.#isRestless ? workload.beginAndEndShard() : workload.run(this.#steps))
    } catch (error) {
      // A full disk may fail a start, but never a running node.
      const mayEnd = disk.hasFailed || (disk.hasBeenFull && node === null)
      if (!mayEnd || error instanceof Violation || disk.conflict !== null)
        throw this.#located(error, 'before any crash')
      // Whatever is acknowledged after the failure must survive too.
      await node?.pass(CHECKPOINT_MS).catch(() => undefined)
      for (let i = 0; i < TICKS_AFTER_FAILURE; i++) await node?.tick().catch(() => undefined)
      this.outcome.faults++
    }
    disk.watch = null
    if (disk.hasBeenFull) this.outcome.full++
    // One more crash comes at the end. After a failure it is the restart that a supervisor would make.
    points.push(this.#crash(disk, history, points.length * this.#stride, random, disk.hasFailed))
    if (node !== null && !disk.hasFailed) await this.#idle(node)
    if (node !== null) this.#discard(node)
    const tried = this.#isRestless ? points : points.filter(({ number }) => number % this.#stride === 0)
    for (const point of tried) await this.#tryPoint(point, 0, `${point.number}`)
    for (let i = 0; !disk.hasFailed && !this.#hasTwoDisks && !this.#isRestless && i < ROTTEN_DISKS; i++)
      await this.#tryRot(this.#crash(disk, history, i, random), random)
    return this.outcome
  }

  /**
   * Lets time pass until the journals are sealed, so that damage to any of their writes can be told from a torn one.
   */
  async #idle(node: SmallNode): Promise<void> {
    node.disk.fault = null
    const isSealed = () => node.shards.every(({ logs: { storage } }) => storage.isIdle && storage.isSealed)
    for (let i = 0; i < SEAL_TICKS_MAX && !isSealed(); i++) await node.tick()
  }

  /** Corruption must do no harm, or show as the damage of the logs that it concerns. */
  async #tryRot({ disk, history }: Point, random: () => number): Promise<void> {
    const rotten = await rot(disk, history, random)
    if (rotten === null) return
    this.outcome.rotten++
    let node: SmallNode
    try {
      node = await this.#start(disk, history, random, true)
    } catch (error) {
      // Without either copy of a checkpoint, a start cannot know what it should have.
      if (rotten !== 'both copies') throw this.#located(error, 'at a start with one damaged file')
      return
    }
    const found = await check(node, history, false, true).catch((error) => {
      throw this.#located(error, 'with corruption that was not reported')
    })
    if (found.damagedLogs > 0) this.outcome.reported++
    this.#discard(node)
  }

  async #tryPoint(point: Point, depth: number, path: string): Promise<void> {
    const { disk, history } = point
    const random = seededRandom(this.#seed * 7919 + point.number * 31 + depth)
    if ([...disk.names.keys()].some((path) => path.endsWith('.journal-4'))) this.outcome.grown++
    if (this.#hasTwoDisks && random() % MOVED_EVERY === 0) await moveByHand(disk, history, random)
    const again = random() % 900
    const later = this.#watch(disk, history, () => depth < DEPTH_MAX && disk.operations === again)
    let node: SmallNode
    try {
      node = await this.#start(disk, history, random)
      await this.#unwatched(disk, async () => {
        this.#count(await check(node, history, random() % 4 === 0))
      })
      if (random() % 3 === 0) await new Workload(node, history, random, this.#valueBytesMax, false, this.#disks).run(5)
      if (random() % 8 === 0) node = await this.#stopAndStart(node, history, random)
    } catch (error) {
      throw this.#located(error, `point ${path}, before operation ${point.operation}`)
    }
    disk.watch = null
    this.#discard(node)
    this.outcome.points++
    if (depth > 0) this.outcome.repeated++
    for (const next of later) await this.#tryPoint(next, depth + 1, `${path}.${next.number}`)
  }

  /** After a clean shutdown everything is in segments, and Apache Kafka's checkpoint files agree with the shards'. */
  async #stopAndStart(node: SmallNode, history: History, random: () => number): Promise<SmallNode> {
    const { disk } = node
    await node.close()
    this.#discard(node)
    this.outcome.stops++
    checkStopped(disk, history)
    if (this.#hasTwoDisks && random() % 2 === 0) await this.#unwatched(disk, () => moveByHand(disk, history, random))
    const next = await this.#start(disk, history, random)
    await this.#unwatched(disk, () => check(next, history, false))
    return next
  }

  /** Samples a crash at every operation for which `isPoint` is true. */
  #watch(disk: FakeDisk, history: History, isPoint: IsPoint): Point[] {
    const points: Point[] = []
    disk.watch = (operation, path) => {
      if (isPoint(operation, path))
        points.push(this.#crash(disk, history, points.length, seededRandom(disk.operations)))
    }
    return points
  }

  #crash(disk: FakeDisk, history: History, number: number, random: () => number, mustKill = false): Point {
    const isKill = random() % 4 === 0 || mustKill
    const left = history.copy()
    // A failed fsync loses what a power cut would.
    left.isPowerCut ||= !isKill || disk.hasFailed
    if (isKill && disk.hasFailed) this.outcome.cachedRestarts++
    const next = isKill ? disk.afterProcessKill() : disk.afterPowerCut(random)
    return { number, disk: next, history: left, operation: disk.operations }
  }

  async #unwatched(disk: FakeDisk, action: () => Promise<unknown>): Promise<void> {
    const { watch } = disk
    disk.watch = null
    await action()
    disk.watch = watch
  }

  /** Starts a node as a broker does. */
  async #start(disk: FakeDisk, history: History, random: () => number, mayBeDamaged = false): Promise<SmallNode> {
    const { topics } = history
    const runEpoch = history.beginRun()
    const roots = ROOTS.slice(0, this.#hasTwoDisks ? 2 : 1)
    // The control thread's disk, which waits for space too.
    const patient = new PatientDisk(fakeEnv(disk, runEpoch))
    const disks = this.#hasTwoDisks ? new TwoDisks(patient, history, this.outcome) : null
    this.#disks = disks
    for (const { path } of roots) {
      await removeDeletedDirectories(disk, path)
      await settleLastRun(disk, path, disk.evictFile)
    }
    await disks?.settle()
    for (const { path } of roots) {
      await settleStrays(disk, path, {
        has: (name, partition) => topics.find((topic) => topic.name === name)?.partitions[partition] !== undefined,
        pathOf: () => null,
        isDeleted: () => true,
        onUnknown: () => undefined,
      })
    }
    await disks?.find()
    const topicIdOf = (name: string) => topics.find((each) => each.name === name)?.id
    const logStarts: LogStartCheckpoint[] = []
    for (const [number, { path }] of roots.entries()) {
      const displaced = disks?.displaced.filter(({ home }) => home === number)
      logStarts.push(await LogStartCheckpoint.open(patient, path, topicIdOf, undefined, displaced))
    }
    const records = topics.flatMap((topic) => topic.records(runEpoch))
    const metadata = { offset: history.metadataOffset, epoch: 1, records }
    const shards = SHARD_COUNTS[random() % SHARD_COUNTS.length]! + roots.length - 1
    const overrides = ['log.retention.check.interval.ms=40', 'log.initial.task.delay.ms=20', CLEANER_BACKOFF]
    // In half of the histories only the longest batches are written once, so that the journal wraps around.
    const onceBytes = isCrowded(this.#seed) ? 1 : this.#journalBytes / 256
    if (this.#seed % 2 === 0) overrides.push(`millrace.write.once.bytes=${onceBytes}`)
    const Node = this.#seed % 4 < 2 ? GrowingNode : SmallNode
    const node = new Node(
      disk,
      shards,
      history.epochOnDisk(),
      this.#journalBytes,
      metadata,
      logStarts[0],
      overrides,
      ARENA_BYTES,
      undefined,
      null,
      disks && { roots, logStarts, displaced: disks.displaced },
    )
    node.isDiskQuick = runEpoch % 2 === 0
    if (!history.isPowerCut) node.untornTopics.push(...topics.map(({ id }) => id))
    await node.start({ mayBeDamaged, handOver: async () => disks?.handOver(node) })
    // Strays are removed as the control thread would, since metadata has the deletion of each.
    for (const root of roots)
      for (const { path, topicId } of await listStrays(disk, root.path)) await removeDirectory(disk, path, topicId)
    patient.isPatient = true
    return node
  }

  #discard(node: SmallNode): void {
    const counts = noEvents()
    node.count(counts)
    this.outcome.carriedBatches += counts.carriedBatches
    this.outcome.batchesAhead += counts.batchesAhead
    this.outcome.cleanedLogs += counts.cleanedLogs
    this.outcome.streamSyncs += counts.streamSyncs
    this.outcome.uncachedBytes += counts.uncachedBytes
    this.outcome.moves += counts.moves
    this.outcome.begunShards += counts.begunShards
    this.outcome.endedShards += counts.endedShards
    this.outcome.truncations += counts.truncations
    node.discard()
  }

  #count({ gaps, emptyBatches, following }: Found): void {
    const { outcome } = this
    const isOs = following.has('followingOs') || following.has('followingTransactionalOs')
    const isTransactional = following.has('followingTransactional') || following.has('followingTransactionalOs')
    if (gaps > 0) outcome.gaps++
    if (emptyBatches > 0) outcome.emptyBatches++
    if (following.has('following')) outcome.compactedFollowers++
    if (isOs) outcome.osFollowers++
    if (isTransactional) outcome.transactionalFollowers++
  }

  #located(error: unknown, where: string): Error {
    if (error instanceof Violation && error.message.startsWith('seed ')) return error
    const { message, cause } = error as Error
    const reason = cause instanceof Error ? `${message}: ${cause.message}` : message
    return Object.assign(new Violation(`seed ${this.#seed}, ${where}: ${reason}`), { cause: error })
  }
}
