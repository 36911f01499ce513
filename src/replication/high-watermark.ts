// Says how far a partition is committed: keeps the high watermark for the replica that leads it. Pure.
//
// Owner: the partition's log, on its shard. Each method that can move the high watermark returns whether it did.
//
// Invariants:
//   - Every replica that counts has everything before the high watermark.
//   - This replica counts, and so do the others of the committed ISR and those that were asked to join it. A replica that leaves
//     counts until the controller has confirmed that it left.
//   - While the committed ISR is smaller than it must be, nothing more is committed.
//   - The high watermark falls only when a leadership begins, or when the log itself is cut.

/** A replica that has everything before `end`. */
export interface ReplicaEnd {
  readonly id: number
  readonly end: number
}

type OtherReplica = { -readonly [Key in keyof ReplicaEnd]: ReplicaEnd[Key] }

const NOBODY: readonly OtherReplica[] = []

export class HighWatermarkTracker {
  /** Before this, everything is committed. */
  highWatermark: number
  /** Before this, everything is here, as durable as the topic asks for. */
  #localEnd: number
  /** The others of the committed ISR. */
  #inSync = NOBODY
  /** Those that are about to join it. */
  #joining = NOBODY
  /** False while nothing can be committed: the committed ISR is smaller than it must be. */
  hasEnoughInSync = true
  /** Before this, everything was committed when the leadership began. */
  #committedBefore = 0

  /** Until `begin` this is the only replica. */
  constructor(ownEnd: number) {
    this.#localEnd = ownEnd
    this.highWatermark = ownEnd
  }

  /** No other replica is waited for: the records of this one are committed. */
  get isAlone(): boolean {
    return this.hasEnoughInSync && this.#inSync.length + this.#joining.length === 0
  }

  /**
   * This replica leads from now on. `committedBefore`: the high watermark that it knew before. `others` are the other replicas of
   * the committed ISR, which must have `inSyncMin` replicas, this one included.
   */
  begin(committedBefore: number, others: readonly number[], inSyncMin: number): void {
    this.#committedBefore = committedBefore
    this.#inSync = NOBODY
    this.#joining = NOBODY
    this.highWatermark = Math.min(committedBefore, this.#localEnd)
    this.isrCommitted(others, inSyncMin)
  }

  /** This replica has everything before `end`. */
  localEndMoved(end: number): boolean {
    this.#localEnd = end
    return this.#advance()
  }

  /** The replica asked for what begins at `end`, so it has everything before. */
  fetched(id: number, end: number): boolean {
    const replica = this.#find(id)
    if (replica === undefined) return false
    replica.end = end
    return this.#advance()
  }

  /** These replicas are about to be let into the ISR, and no others: they count from now on, each with what it has. */
  joining(replicas: readonly ReplicaEnd[]): boolean {
    if (replicas.length + this.#joining.length === 0) return false
    this.#joining = replicas.map(({ id, end }) => ({ id, end }))
    return this.#advance()
  }

  /** The controller has settled who is in sync: see `begin`. */
  isrCommitted(others: readonly number[], inSyncMin: number): boolean {
    // A replica that is in sync has all committed records, or it could not have joined.
    const end = Math.max(this.highWatermark, this.#committedBefore)
    this.#inSync = others.length === 0 ? NOBODY : others.map((id) => this.#find(id) ?? { id, end })
    this.#joining = NOBODY
    return this.requireInSync(inSyncMin)
  }

  /** The committed ISR must have so many replicas, this one included. */
  requireInSync(inSyncMin: number): boolean {
    this.hasEnoughInSync = this.#inSync.length + 1 >= inSyncMin
    return this.#advance()
  }

  /** Everything before `offset` is known to be committed, although this replica had forgotten it: for what is deleted was. */
  learnCommitted(offset: number): boolean {
    this.#committedBefore = Math.max(this.#committedBefore, offset)
    for (const other of [...this.#inSync, ...this.#joining]) other.end = Math.max(other.end, offset)
    return this.#advance()
  }

  /** The log was cut at `end`: other records come there, and nothing is known of these. */
  truncateTo(end: number): void {
    this.stepBackTo(end)
    this.#committedBefore = Math.min(this.#committedBefore, end)
    for (const other of [...this.#inSync, ...this.#joining]) other.end = Math.min(other.end, end)
  }

  /** The log ends at `end`, and the records that it had behind that are about to come again. */
  stepBackTo(end: number): void {
    this.#localEnd = end
    this.highWatermark = Math.min(this.highWatermark, end)
  }

  #find(id: number): OtherReplica | undefined {
    for (const replica of this.#inSync) if (replica.id === id) return replica
    for (const replica of this.#joining) if (replica.id === id) return replica
    return undefined
  }

  #advance(): boolean {
    let end = this.#localEnd
    if (!this.hasEnoughInSync) end = Math.min(end, this.#committedBefore)
    end = lowestEnd(this.#joining, lowestEnd(this.#inSync, end))
    if (end <= this.highWatermark) return false
    this.highWatermark = end
    return true
  }
}

/** This runs for each append. The loop has an index, because V8 may allocate an iterator even for an empty list. */
function lowestEnd(replicas: readonly ReplicaEnd[], endMax: number): number {
  let end = endMax
  for (let i = 0; i < replicas.length; i++) end = Math.min(end, replicas[i]!.end)
  return end
}
