// The partitions of a simulated cluster, as its controllers and the replicas in sync know them together: who leads each, what it has, and
// what of that is committed.
//
// Replicas themselves are not played: whoever comes to lead a partition has all that was committed, and perhaps some more. After a power cut
// it has what was synced.
import { NO_BROKER } from '../../../src/model/ids.ts'
import { batchBaseOffset, batchLastOffset, setBatchBaseOffset } from '../../../src/wire/record-batch.ts'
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
  /** The leader's, which adds to them. Nobody's while there is none. */
  batches: StoredBatch[] = []
  committedCount = 0
  /** These survive a power cut. */
  #syncedCount = 0
  /** Its topic has `millrace.durability=os`; else everything that is committed is synced. */
  readonly isSyncedLate: boolean
  /** The leader has begun to lead. */
  isLed = false
  /** No other replica answers its leader: nothing is committed. */
  isStalled = false
  /** Counts what its leader has heard of that. */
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

  /** It has this from before. */
  begin(bytes: Uint8Array<ArrayBuffer>): void {
    setBatchBaseOffset(new DataView(bytes.buffer), 0, this.committedOffset)
    this.batches.push(new StoredBatch(bytes))
    this.committedCount++
  }

  /** Of what was not committed the next leader has a part. One that leads on has all. */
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

  /** A leader has these on disk. Others may lead by now: what it has in common with them counts. */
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

  /** Its leader hears that the other replicas in sync have everything before `offset`. */
  commit(offset: number): void {
    while (this.committedOffset < offset) this.committedCount++
  }
}
