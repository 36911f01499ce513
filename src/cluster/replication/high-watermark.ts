// Computes a partition's high watermark from the log end offsets of its replicas. Pure.
//
// Owner: the shard. `Partition` extends this class. Each method that can advance the high watermark returns whether it
// did.
//
// Invariants:
//   - Every replica that counts has everything before the high watermark.
//   - This replica counts, and so do the committed ISR and the replicas proposed for it: the maximal ISR of KIP-497. A
//     replica that leaves counts until the controller has confirmed that it left.
//   - While the committed ISR is below min.insync.replicas, nothing more is committed (KIP-966).
//   - The high watermark falls only when a leadership begins, or when the log itself is truncated.

/** A replica that has everything before `end`. */
export interface ReplicaEnd {
  readonly id: number
  readonly end: number
}

interface OtherReplica {
  readonly id: number
  end: number
  /** Until its first fetch, a replica's log may end with records of an earlier leader that this one lacks. */
  hasFetched: boolean
}

const NOBODY: readonly OtherReplica[] = []

export class HighWatermarkTracker {
  /** Records before this offset are committed. */
  highWatermark: number
  /** Records before this offset are as durable on this broker as the topic promises. */
  #localEnd: number
  /** The other replicas in the committed ISR. */
  #inSync = NOBODY
  /** The replicas that are about to join it. */
  #joining = NOBODY
  /** False while the committed ISR is below min.insync.replicas, so that nothing can be committed. */
  hasEnoughInSync = true
  /** Records before this offset were committed when the leadership began. */
  #committedBefore = 0

  /** Until `begin` this is the only replica. */
  constructor(localEnd: number) {
    this.#localEnd = localEnd
    this.highWatermark = localEnd
  }

  /** The high watermark waits for no other replica. */
  get isAlone(): boolean {
    return this.hasEnoughInSync && this.#inSync.length + this.#joining.length === 0
  }

  get hasInSyncFollower(): boolean {
    return this.#inSync.length > 0
  }

  /** Whether every other replica that counts has fetched in this leadership. */
  get haveAllFetched(): boolean {
    return this.#inSync.every(({ hasFetched }) => hasFetched)
  }

  /** Whether every other replica that counts has the records before `offset`, however small the ISR is. */
  isReplicatedTo(offset: number): boolean {
    return lowestEnd(this.#joining, lowestEnd(this.#inSync, offset)) >= offset
  }

  /**
   * Begins a leadership. `committedBefore` is the high watermark known so far. `others` are the other replicas in the
   * committed ISR, which needs `inSyncMin` replicas, this one included.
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

  /** The replica has fetched at `end`, so it has everything before it. */
  fetched(id: number, end: number): boolean {
    const replica = this.#find(id)
    if (replica === undefined) return false
    replica.end = end
    replica.hasFetched = true
    return this.#advance()
  }

  /** Sets the replicas that are about to join the ISR. They count from now on, each with its log end offset. */
  joining(replicas: readonly ReplicaEnd[]): boolean {
    if (replicas.length + this.#joining.length === 0) return false
    this.#joining = replicas.map(({ id, end }) => ({ id, end, hasFetched: true }))
    return this.#advance()
  }

  /** Applies an ISR that the controller has committed. See `begin` for the parameters. */
  isrCommitted(others: readonly number[], inSyncMin: number): boolean {
    // A replica that is in sync has all committed records, or it could not have joined.
    const end = Math.max(this.highWatermark, this.#committedBefore)
    this.#inSync = others.length === 0 ? NOBODY : others.map((id) => this.#find(id) ?? { id, end, hasFetched: false })
    this.#joining = NOBODY
    return this.requireInSync(inSyncMin)
  }

  /** Sets the minimum size of the committed ISR, this replica included. */
  requireInSync(inSyncMin: number): boolean {
    this.hasEnoughInSync = this.#inSync.length + 1 >= inSyncMin
    return this.#advance()
  }

  /**
   * Records before `offset` were deleted, which proves that they were committed, although this replica may not have
   * known.
   */
  learnCommitted(offset: number): boolean {
    this.#committedBefore = Math.max(this.#committedBefore, offset)
    for (const other of [...this.#inSync, ...this.#joining]) other.end = Math.max(other.end, offset)
    return this.#advance()
  }

  /**
   * The log was truncated to `end`. Other records will take the later offsets, so what was known about those is void.
   */
  truncateTo(end: number): void {
    this.stepBackTo(end)
    this.#committedBefore = Math.min(this.#committedBefore, end)
    for (const other of [...this.#inSync, ...this.#joining]) other.end = Math.min(other.end, end)
  }

  /** The log ends at `end`, but the same records are about to be appended again. */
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
