// One node of a simulated quorum: the production machine, and a driver that writes to a disk which forgets what was not
// synced.
import { LogOutline, type LogState } from '../../../src/cluster/raft/machine/log-outline.ts'
import type { ElectionState, QuorumEffect, QuorumEvent } from '../../../src/cluster/raft/machine/quorum-border.ts'
import { QuorumMachine } from '../../../src/cluster/raft/machine/quorum-machine.ts'
import type {
  FetchResponse,
  LogBatch,
  QuorumRequest,
  QuorumResponse,
} from '../../../src/cluster/raft/machine/quorum-messages.ts'
import type { Voter } from '../../../src/cluster/raft/machine/replicas.ts'
import type { SnapshotId } from '../../../src/cluster/raft/machine/snapshot-id.ts'
import { type Surroundings, TIMES } from './surroundings.ts'

export interface Snapshot {
  readonly id: SnapshotId
  /** Everything that was committed before its end. */
  readonly contents: readonly unknown[]
  readonly voters: readonly Voter[]
}

/** Where a log ends, and the epoch of its last record: a voter compares these. */
export interface LogEnd {
  readonly epoch: number
  readonly endOffset: number
}

/** The disk has what survives a crash, and what a crash may take. */
interface FakeDisk {
  state: ElectionState | null
  /** Records before the first batch are in the snapshot. */
  batches: LogBatch[]
  /** So many of the batches are synced. */
  syncedCount: number
  snapshot: Snapshot | null
}

export class FakeNode {
  voter: Voter
  disk: FakeDisk = emptyDisk()
  readonly #world: Surroundings
  machine: QuorumMachine | null = null
  /** Counts the starts, so that the work in flight of an earlier process is ignored. */
  run = 0
  isPaused = false
  /** Since when it has been running without a pause. */
  awakeSinceMs = 0
  /** The records that this process was told are committed, one entry for each offset. */
  applied: unknown[] = []
  #events: QuorumEvent[] = []
  #isBusy = false

  constructor(world: Surroundings, voter: Voter) {
    this.#world = world
    this.voter = voter
  }

  get id(): number {
    return this.voter.id
  }

  get endOffset(): number {
    return this.disk.batches.at(-1)?.endOffset ?? this.disk.snapshot?.id.endOffset ?? 0
  }

  /** Everything before this survives a power cut. */
  get syncedEnd(): number {
    return this.syncedLog.endOffset
  }

  get syncedLog(): LogEnd {
    return this.#endAt(this.disk.syncedCount)
  }

  get wholeLog(): LogEnd {
    return this.#endAt(this.disk.batches.length)
  }

  /** The voters that its log names. */
  get voters(): readonly Voter[] {
    const { batches, snapshot } = this.disk
    return (
      this.machine?.voters ??
      batches.findLast(({ voters }) => voters !== null)?.voters ??
      snapshot?.voters ??
      this.#world.voters
    )
  }

  /** The epoch of the record at `offset`; -1 if it is in a snapshot, or not there. */
  epochAt(offset: number): number {
    const { batches } = this.disk
    let i = batches.length - 1
    while (i >= 0 && batches[i]!.baseOffset > offset) i--
    return i >= 0 && batches[i]!.endOffset > offset ? batches[i]!.epoch : -1
  }

  start(): void {
    const { disk } = this
    const world = this.#world
    this.run++
    this.#events = []
    this.#isBusy = false
    this.awakeSinceMs = world.nowMs
    // A start fsyncs what it finds before it uses it.
    disk.syncedCount = disk.batches.length
    this.applied = [...(disk.snapshot?.contents ?? [])]
    const state: LogState = {
      startOffset: disk.snapshot?.id.endOffset ?? 0,
      endOffset: this.endOffset,
      epochs: disk.batches.map(({ epoch, baseOffset }) => [epoch, baseOffset] as const),
      snapshot: disk.snapshot?.id ?? null,
      voterSets: disk.batches.flatMap(({ baseOffset: offset, voters }) =>
        voters === null ? [] : [{ offset, voters }],
      ),
      hasDynamicVoters: true,
    }
    this.machine = new QuorumMachine({
      self: { id: this.voter.id, directoryId: this.voter.directoryId },
      endpoints: this.voter.endpoints,
      log: new LogOutline(disk.snapshot?.voters ?? world.voters, state),
      persisted: disk.state,
      bootstrap: [],
      times: TIMES,
      chance: () => world.chance(this),
    })
    const effects: QuorumEffect[] = []
    this.machine.start(world.nowMs, effects)
    this.#carryOut(effects)
  }

  /** A power cut may take any number of the last batches that are not synced. */
  crash(): void {
    const { disk } = this
    const kept = disk.syncedCount + Math.floor(this.#world.chance() * (disk.batches.length - disk.syncedCount + 1))
    disk.batches.length = Math.min(disk.batches.length, kept)
    disk.syncedCount = Math.min(disk.syncedCount, disk.batches.length)
    this.machine = null
    this.run++
  }

  /** The machine gets an empty disk, and is another replica then. */
  replaceDisk(voter: Voter): void {
    this.crash()
    this.disk = emptyDisk()
    this.voter = voter
  }

  step(event: QuorumEvent): void {
    if (this.machine === null) return
    this.#events.push(event)
    if (!this.#isBusy && !this.isPaused) this.#next()
  }

  resume(): void {
    this.isPaused = false
    this.awakeSinceMs = this.#world.nowMs
    if (!this.#isBusy) this.#next()
  }

  #next(): void {
    while (!this.#isBusy && !this.isPaused && this.machine !== null) {
      const event = this.#events.shift()
      if (event === undefined) break
      const effects: QuorumEffect[] = []
      this.machine.step(event, this.#world.nowMs, effects)
      this.#carryOut(effects)
    }
    if (this.machine !== null) this.#world.wakeAt(this, this.machine.nextDeadlineMs())
  }

  /** In order; one that takes time holds up those behind it, and all events. */
  #carryOut(effects: readonly QuorumEffect[]): void {
    for (const [i, effect] of effects.entries()) {
      this.#world.onEffect(this, effect)
      if (this.machine === null) return
      const write = this.writing(effect)
      if (write !== null) {
        this.#isBusy = true
        this.later(this.#world.diskMs(), () => {
          write()
          this.#isBusy = false
          this.#carryOut(effects.slice(i + 1))
          if (!this.#isBusy) this.#next()
        })
        return
      }
      this.#do(effect)
    }
    if (this.machine !== null) this.#world.wakeAt(this, this.machine.nextDeadlineMs())
  }

  /** Null if what comes next need not wait for the disk. */
  writing(effect: QuorumEffect): (() => void) | null {
    if (effect.type === 'persist') return () => this.persist(effect.state)
    if (effect.type === 'truncate') return () => this.#truncate(effect.to)
    return null
  }

  persist(state: ElectionState): void {
    this.disk.state = state
  }

  #endAt(batchCount: number): LogEnd {
    const { batches, snapshot } = this.disk
    return batches[batchCount - 1] ?? snapshot?.id ?? { epoch: 0, endOffset: 0 }
  }

  #do(effect: QuorumEffect): void {
    switch (effect.type) {
      case 'send':
        this.#world.send(this, effect.to.id, effect.ticket, effect.request)
        break
      case 'response':
        this.#world.response(this, effect.ticket, this.#withRecords(effect.response))
        break
      case 'respond-with-snapshot':
        this.#answerSnapshot(effect.ticket, effect.request)
        break
      case 'append':
        this.#append(effect.batch)
        break
      case 'append-leader-change':
        this.#append({
          epoch: effect.epoch,
          baseOffset: effect.baseOffset,
          endOffset: effect.endOffset,
          voters: effect.named,
          content: `leader ${effect.epoch}`,
        })
        break
      case 'append-voters': {
        const { epoch, baseOffset, endOffset, voters } = effect
        const content = `voters ${voters.map(({ id }) => id)}`
        this.#append({ epoch, baseOffset, endOffset, voters, content })
        break
      }
      case 'load-snapshot':
        this.later(this.#world.diskMs(), () => this.#takeSnapshot(effect.id))
        break
      case 'commit':
        this.#apply(effect.to)
        break
    }
  }

  #append(batch: LogBatch): void {
    const { disk } = this
    disk.batches.push(batch)
    this.later(this.#world.diskMs(), () => {
      const index = disk.batches.lastIndexOf(batch)
      if (index < disk.syncedCount) return
      disk.syncedCount = index + 1
      this.step({ type: 'synced', endOffset: batch.endOffset })
    })
  }

  #truncate(to: number): void {
    const { disk } = this
    const count = disk.batches.findIndex(({ endOffset }) => endOffset > to)
    if (count < 0) return
    const cut = disk.batches[count]!
    this.#world.check(cut.baseOffset === to, 'a log is cut where a batch ends')
    disk.batches.length = count
    disk.syncedCount = Math.min(disk.syncedCount, count)
  }

  /** Takes what is committed into a snapshot; the log before it goes. */
  makeSnapshot(): void {
    const { disk, applied, machine } = this
    const endOffset = applied.length
    if (machine === null || this.#isBusy || this.isPaused || endOffset <= (disk.snapshot?.id.endOffset ?? 0)) return
    const count = disk.batches.findIndex((batch) => batch.endOffset > endOffset)
    const covered = count < 0 ? disk.batches.length : count
    if (covered === 0 || covered > disk.syncedCount || disk.batches[covered - 1]!.endOffset !== endOffset) return
    const id = { endOffset, epoch: disk.batches[covered - 1]!.epoch }
    const before = disk.snapshot?.voters ?? this.#world.voters
    const voters = disk.batches.slice(0, covered).reduce((known, batch) => batch.voters ?? known, before)
    disk.snapshot = { id, contents: [...applied], voters }
    disk.batches.splice(0, covered)
    disk.syncedCount -= covered
    this.step({ type: 'snapshot-made', id, startOffset: endOffset })
  }

  #takeSnapshot(id: SnapshotId): void {
    const snapshot = this.#world.snapshotOf(id)
    this.disk.snapshot = snapshot
    this.disk.batches = []
    this.disk.syncedCount = 0
    this.applied = [...snapshot.contents]
    this.#world.onSnapshotLoaded(this, snapshot)
    this.step({ type: 'snapshot-loaded', id, voters: snapshot.voters })
  }

  #answerSnapshot(ticket: number, request: QuorumRequest): void {
    if (request.type !== 'fetch-snapshot') return
    const machine = this.machine!
    const base = { error: 0, epoch: machine.epoch, leaderId: machine.leaderId, leaderEndpoints: [] }
    // Three pieces.
    const { id, position } = request
    this.#world.response(this, ticket, {
      type: 'fetch-snapshot',
      ...base,
      id,
      size: 3,
      position,
      bytes: new Uint8Array(1),
    } as QuorumResponse)
  }

  #withRecords(response: QuorumResponse): QuorumResponse {
    if (response.type !== 'fetch' || response.recordsFrom < 0) return response
    const all = this.disk.batches
    let first = all.length
    while (first > 0 && all[first - 1]!.endOffset > response.recordsFrom) first--
    const batches = all.slice(first, first + this.#world.batchesAtOnce)
    return { ...response, batches } as FetchResponse
  }

  #apply(to: number): void {
    const { batches } = this.disk
    let first = batches.length
    while (first > 0 && batches[first - 1]!.endOffset > this.applied.length) first--
    for (const { baseOffset, endOffset, content } of batches.slice(first)) {
      for (let offset = Math.max(baseOffset, this.applied.length); offset < Math.min(endOffset, to); offset++) {
        this.applied.push(content)
      }
    }
    this.#world.check(
      this.applied.length === to,
      `node ${this.id} has all that is committed: ${this.applied.length} of ${to}`,
    )
    this.#world.onCommitted(this)
  }

  /** Unless this process has ended by then. */
  later(ms: number, action: () => void): void {
    const { run } = this
    this.#world.after(ms, () => {
      if (run === this.run) action()
    })
  }
}

function emptyDisk(): FakeDisk {
  return { state: null, batches: [], syncedCount: 0, snapshot: null }
}
