// Relocates one partition to another log directory while it serves clients. README.md has the steps, and says what a
// crash leaves at each.
//
// Thread: control. The shards' part is in server/shard/relocation/.
// Invariant: nothing is appended to the copy before the note of the switch is durable, nor to the original after it.
import { type Clock, type Disk, DiskError } from '../../../base/lib/env.ts'
import { within } from '../../../base/lib/within.ts'
import { GONE, isObstacle, type Obstacle, UNCOMMITTED } from '../../../storage/shard-storage/obstacles.ts'
import { directoryOfShard } from '../../../storage/shard-storage/placement.ts'
import type { CopyProgress } from '../../../storage/shard-storage/relocation/log-copy.ts'
import {
  futurePath,
  type NamedPartition,
  partitionPath,
  type RelocationNote,
  type RelocationNotes,
} from '../../../storage/shard-storage/relocation/notes.ts'
import { type Homes, isOfTopic, type Root } from '../../../storage/shard-storage/relocation/whereabouts.ts'
import type { MovingShard, PartitionMove } from '../../shard/changes/changing-shard.ts'
import type { RelocatingShard } from '../../shard/relocation/relocating-shard.ts'
import { BRIEF_WAIT_MS, movePartitions } from '../scaling/partition-mover.ts'

// The numbers below were chosen, not measured.

/** A step ends with an fsync, which the journal of that disk may have to wait for. */
const STEP_BYTES_MAX = 8 << 20
/** A throttled copy takes this many steps a second, so that it soon notices a new rate, or its end. */
const STEPS_PER_SECOND = 4
/** An attempt to switch pauses the partition's producers, so the wait before the next one doubles between these. */
const BACKOFF_MS_MIN = 50
const BACKOFF_MS_MAX = 5000
/** By then a follower that has stopped has long left the ISR. */
const WAIT_MS_MAX = 600_000
/** The shards get no metadata while a switch waits for the records in flight, so it never waits longer. */
const HOLD_MS_MAX = 10_000
const POLL_MS = 10
const SLEEP_MS_MAX = 100
/** With less room than this, a wait is blamed on the disk. */
const FULL_BYTES = 1 << 20

export interface RelocateOptions {
  readonly clock: Clock
  readonly disk: Disk
  readonly roots: readonly Root[]
  readonly isOnline: (directory: number) => boolean
  /** Returns the shards by their numbers. Some may begin during a relocation, but none ends. */
  readonly shards: () => ReadonlyMap<number, { readonly changes: MovingShard; readonly relocation: RelocatingShard }>
  readonly notes: RelocationNotes
  readonly homes: Pick<Homes, 'place'>
  /** A copy leaves this much free, so that its directory goes on taking records. */
  readonly spareBytes: number
  /** Runs `task` while the shards get no metadata. */
  readonly withoutMetadata: <Result>(task: () => Promise<Result>) => Promise<Result>
}

export interface Order extends NamedPartition {
  /** The index of the log directory. */
  readonly to: number
  bytesPerSecond(): number
  /** It is asked between the steps, until the switch. */
  isCancelled(): boolean
  onProgress(progress: CopyProgress): void
  /** The relocation waits for this reason, or with null goes on. */
  onWaiting(reason: string | null): void
}

const CANCELLED: Obstacle = { reason: 'it was cancelled', isFinal: true }
const UNDRAINED: Obstacle = { reason: 'its newest records have to be written to its segments', isFinal: false }

/** Resolves to null when the partition is in that directory and the metadata says so, or else to why it has stayed. */
export async function relocate(options: RelocateOptions, order: Order): Promise<string | null> {
  const { topic, topicId, partition, to } = order
  const pair = await options.shards().get(0)!.relocation.shardsFor({ topic, topicId, partition }, to)
  if (pair === null) return GONE.reason
  if (pair.source === pair.target) return null
  return (await new Relocation(options, order, pair.source, pair.target).run())?.reason ?? null
}

class Relocation {
  readonly #options: RelocateOptions
  readonly #order: Order
  readonly #move: PartitionMove
  readonly #source: RelocatingShard
  readonly #from: number
  readonly #root: string
  readonly #futurePath: string
  #note: RelocationNote
  /** The time that has gone into waiting, as opposed to copying. */
  #waitedMs = 0

  constructor(options: RelocateOptions, order: Order, source: number, target: number) {
    const { roots, shards } = options
    const { topic, topicId, partition, to } = order
    this.#options = options
    this.#order = order
    this.#move = { topicId, partition, from: source, to: target }
    this.#source = shards().get(source)!.relocation
    this.#from = directoryOfShard(source, roots.length)
    this.#root = roots[to]!.path
    this.#futurePath = futurePath(this.#root, order)
    this.#note = { topic, topicId, partition, from: roots[this.#from]!.id, to: roots[to]!.id, isSwitched: false }
  }

  async run(): Promise<Obstacle | null> {
    const { notes } = this.#options
    const refusal = (await this.#checkTarget(0)) ?? (await this.#checkForTwin())
    if (refusal !== null) return refusal
    await notes.replace(null, this.#note)
    const obstacle =
      (await this.#retry(() => this.#source.beginCopy(this.#note, this.#futurePath))) ??
      (await this.#retry(() => this.#attempt()))
    const isTidy = obstacle === null ? await this.#complete() : await this.#undo()
    // Otherwise the first start that has the failed directory again removes the spare copy.
    if (isTidy) await notes.replace(this.#note, null)
    return obstacle
  }

  /** Repeats an attempt until it succeeds, or cannot. */
  async #retry(attempt: () => Promise<Obstacle | null>): Promise<Obstacle | null> {
    for (let backoffMs = BACKOFF_MS_MIN; ; backoffMs = Math.min(2 * backoffMs, BACKOFF_MS_MAX)) {
      const obstacle = this.#order.isCancelled() ? CANCELLED : await attempt()
      if (obstacle === null || obstacle.isFinal || this.#waitedMs >= WAIT_MS_MAX) return obstacle
      this.#order.onWaiting(obstacle.reason)
      await this.#sleep(backoffMs)
      this.#waitedMs += backoffMs
    }
  }

  async #attempt(): Promise<Obstacle | null> {
    const commitMs = (await this.#catchUp()) ?? (await this.#timeCommit())
    if (typeof commitMs !== 'number') return commitMs
    // A record that has just missed a fetch needs two round trips, and the timed one may have needed only one.
    const holdMs = Math.min(HOLD_MS_MAX, BRIEF_WAIT_MS + 2 * commitMs)
    return (
      (await this.#prepareSwitch()) ??
      (await this.#catchUp()) ??
      (await this.#options.withoutMetadata(() => this.#switch(holdMs)))
    )
  }

  /**
   * Resolves to the time in which the records that are in flight now are committed. Producers and metadata go on
   * meanwhile, so a dead follower is waited for here, where it can leave the ISR, and not in the switch.
   */
  async #timeCommit(): Promise<number | Obstacle> {
    const { clock } = this.#options
    const startedMs = clock.nowMs()
    let endOffset = Number.POSITIVE_INFINITY
    let isAnnounced = false
    for (let polledMs = 0; polledMs < HOLD_MS_MAX; polledMs += POLL_MS) {
      const progress = this.#order.isCancelled() ? CANCELLED : await this.#source.commitProgress()
      if (isObstacle(progress)) return progress
      endOffset = Math.min(endOffset, progress.endOffset)
      if (progress.committedOffset >= endOffset) return clock.nowMs() - startedMs
      if (polledMs >= BRIEF_WAIT_MS && !isAnnounced) {
        isAnnounced = true
        this.#order.onWaiting((await this.#blamingDisk(UNCOMMITTED)).reason)
      }
      await clock.sleep(POLL_MS)
      this.#waitedMs += POLL_MS
    }
    return this.#blamingDisk(UNCOMMITTED)
  }

  /** On a disk without any room this step waits. It only drains the log, so a cancellation may leave it behind. */
  async #prepareSwitch(): Promise<Obstacle | null> {
    const { clock, shards } = this.#options
    const target = shards().get(this.#move.to)!.changes
    // The target only writes ahead what would make its checkpoint slow. `#checkTarget` judges its disk.
    const preparing = [this.#source.prepareSwitch(), target.prepareMoves([this.#move], Number.POSITIVE_INFINITY)]
    const prepared = Promise.all(preparing).then(([obstacle = null]) => obstacle)
    while (!this.#order.isCancelled()) {
      const outcome = await within(BRIEF_WAIT_MS, prepared, { clock, onOverdue: () => UNDRAINED })
      if (outcome !== UNDRAINED) return outcome
      this.#order.onWaiting((await this.#blamingDisk(UNDRAINED)).reason)
    }
    return CANCELLED
  }

  /** Resolves to that obstacle, unless the old directory's disk is full. */
  async #blamingDisk(obstacle: Obstacle): Promise<Obstacle> {
    const { disk, roots } = this.#options
    const { path } = roots[this.#from]!
    try {
      const isFull = (await disk.freeBytes(path)) < FULL_BYTES
      return isFull ? { reason: `${path} is full, and its newest records need room there`, isFinal: false } : obstacle
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      return obstacle
    }
  }

  async #catchUp(): Promise<Obstacle | null> {
    const { clock } = this.#options
    const order = this.#order
    while (!order.isCancelled()) {
      const rate = order.bytesPerSecond()
      const startedMs = clock.nowMs()
      const progress = await this.#source.copySome(Math.min(STEP_BYTES_MAX, Math.ceil(rate / STEPS_PER_SECOND)))
      if (isObstacle(progress)) return progress
      order.onProgress(progress)
      const refusal = await this.#checkTarget(progress.lagBytes)
      // After a pause the log would be ahead again.
      if (refusal !== null || progress.isCaughtUp) return order.isCancelled() ? CANCELLED : refusal
      order.onWaiting(null)
      await this.#sleep(startedMs + (1000 * progress.stepBytes) / Math.max(1, rate) - clock.nowMs(), rate)
    }
    return CANCELLED
  }

  /** Ends early if the relocation is cancelled, or its rate is no longer that one. */
  async #sleep(ms: number, rate = this.#order.bytesPerSecond()): Promise<void> {
    const { clock } = this.#options
    const endMs = clock.nowMs() + ms
    while (endMs - clock.nowMs() >= 1 && !this.#order.isCancelled() && this.#order.bytesPerSecond() === rate)
      await clock.sleep(Math.min(SLEEP_MS_MAX, endMs - clock.nowMs()))
  }

  async #checkTarget(lagBytes: number): Promise<Obstacle | null> {
    const { disk, isOnline, spareBytes } = this.#options
    const refuse = (reason: string) => ({ reason, isFinal: true })
    if (!isOnline(this.#order.to)) return refuse(`${this.#root} has failed`)
    try {
      const lackingBytes = lagBytes + spareBytes - (await disk.freeBytes(this.#root))
      return lackingBytes > 0 ? refuse(`${this.#root} has ${lackingBytes} bytes too little room for it`) : null
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      return refuse(error.message)
    }
  }

  /** The note would call such a directory the spare copy, and a start would remove it. */
  async #checkForTwin(): Promise<Obstacle | null> {
    const path = partitionPath(this.#root, this.#order)
    try {
      const isTwin = await isOfTopic(this.#options.disk, path, this.#order.topicId)
      return isTwin ? { reason: `${path} has other files of it, which must be removed first`, isFinal: true } : null
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      return { reason: error.message, isFinal: true }
    }
  }

  async #switch(waitMsMax: number): Promise<Obstacle | null> {
    const { shards, notes } = this.#options
    const target = shards().get(this.#move.to)!.relocation
    const carry = async () =>
      (await this.#source.finishCopy()) ?? (await target.adoptCopy(this.#note, this.#futurePath))
    const commit = async () => {
      const switched = { ...this.#note, isSwitched: true }
      await notes.replace(this.#note, switched)
      this.#note = switched
    }
    this.#order.onWaiting('its clients wait for the switch, which needs room on both disks and in the first directory')
    return (await movePartitions(shards(), [this.#move], { files: 'copied', waitMsMax, carry, commit }))[0]!
  }

  /** Resolves to whether the original is gone. */
  async #complete(): Promise<boolean> {
    const { clock, homes, isOnline } = this.#options
    this.#order.onWaiting('the controller has to record its new directory')
    await homes.place([{ ...this.#note, directoryId: this.#note.to }])
    this.#order.onWaiting('its old files have to be removed')
    while (!(await this.#source.endCopy())) {
      if (!isOnline(this.#from)) return false
      await clock.sleep(POLL_MS)
    }
    return true
  }

  /** Resolves to whether the copy is gone. It can have its final name only if its directory has failed. */
  async #undo(): Promise<boolean> {
    const { disk, isOnline } = this.#options
    await this.#source.endCopy()
    try {
      await disk.remove(this.#futurePath)
      await disk.syncDirectory(this.#root)
      return isOnline(this.#order.to)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      return false
    }
  }
}
