// The partitions of a simulated cluster, as the controllers and the ISR know them: leader, records and high watermark.
//
// Followers are not simulated. A new leader has all committed records and perhaps some more. After a power cut it has
// what was fsynced.
import { NO_BROKER } from '../../../src/base/model/ids.ts'
import { batchBaseOffset, batchLastOffset, setBatchBaseOffset } from '../../../src/base/wire/record-batch.ts'
import type { Random } from '../../kit/random.ts'

export class StoredBatch {
  readonly bytes: Uint8Array<ArrayBuffer>
  readonly view: DataView
  readonly baseOffset: number
  readonly nextOffset: number

  constructor(bytes: Uint8Array<ArrayBuffer>) {
    this.bytes = bytes
    this.view = new DataView(bytes.buffer)
    this.baseOffset = batchBaseOffset(this.view, 0)
    this.nextOffset = batchLastOffset(this.view, 0) + 1
  }
}

export interface Leadership {
  readonly leader: number
  readonly leaderEpoch: number
}

export class Partition implements Leadership {
  readonly topic: string
  readonly number: number
  leader = NO_BROKER
  leaderEpoch = -1
  /** The leader's batches, to which it appends. */
  batches: StoredBatch[] = []
  committedCount = 0
  /** The number of batches that survive a power cut. */
  #syncedCount = 0
  /** Whether its topic has `millrace.durability=os`. Otherwise every committed record is fsynced. */
  readonly isSyncedLate: boolean
  /** The leader has begun to lead. */
  isLed = false
  /** No follower reaches the leader, so nothing is committed. */
  isStalled = false
  /** Counts the changes of the ISR. */
  partitionEpoch = 0

  constructor(topic: string, number: number, isSyncedLate = false) {
    this.isSyncedLate = isSyncedLate
    this.topic = topic
    this.number = number
  }

  get name(): string {
    return `${this.topic}-${this.number}`
  }

  get committedOffset(): number {
    return this.batches[this.committedCount - 1]?.nextOffset ?? 0
  }

  /** Adds a committed batch before the simulation starts. */
  begin(bytes: Uint8Array<ArrayBuffer>): void {
    setBatchBaseOffset(new DataView(bytes.buffer), 0, this.committedOffset)
    this.batches.push(new StoredBatch(bytes))
    this.committedCount++
  }

  /** A new leader keeps a prefix of the uncommitted batches. A re-elected leader keeps all. */
  elect(leader: number, random: Random): void {
    const { committedCount, batches } = this
    const isSame = leader === this.leader
    const uncommitted = batches.length - committedCount
    this.batches = batches.slice(0, committedCount + (isSame ? uncommitted : random.below(uncommitted + 1)))
    this.#syncedCount = Math.min(this.#syncedCount, this.batches.length)
    this.leader = leader
    this.leaderEpoch++
    this.isLed = false
  }

  /** A leader has fsynced these batches. Another may lead by now, so only their common prefix counts. */
  synced(batches: readonly StoredBatch[]): void {
    const different = batches.findIndex((batch, i) => batch !== this.batches[i])
    this.#syncedCount = Math.max(this.#syncedCount, different < 0 ? batches.length : different)
  }

  losePower(random: Random): void {
    const { batches, committedCount } = this
    const safeCount = this.isSyncedLate ? this.#syncedCount : committedCount
    this.batches = batches.slice(0, safeCount + random.below(batches.length - safeCount + 1))
    this.committedCount = Math.min(committedCount, this.batches.length)
  }

  /** The leader learns that the whole ISR has everything before `offset`. */
  commit(offset: number): void {
    while (this.committedOffset < offset) this.committedCount++
  }
}
