// Writes the records of groups whose state changes before it is durable, so that each batch builds on the last.
//
// Invariants: a group has one such batch in flight, and later changes are merged behind it. A batch that fails is
//             appended again, and the group takes no change meanwhile. So the log always holds a prefix of the group's
//             changes, and nothing is ever reloaded.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { BATCH_HEADER_BYTES } from '../../../base/wire/record-batch.ts'
import type { CoordinatorRecord } from '../contract.ts'
import type { CoordinatorMemory } from '../memory.ts'
import { type ReadsBack, validateReadable } from '../read-back.ts'
import { type Settled, Timer, type Turn } from '../turn.ts'
import type { GroupSettings } from './contract.ts'

const RETRY_MS = 250
/** The bytes that a record has beside its key and value. */
const RECORD_BYTES = 24

interface Write {
  readonly records: readonly CoordinatorRecord[]
  readonly bytes: number
  /** They wait for this write and for all before it. */
  waiting: Settled[]
}

interface Backlog {
  readonly writes: Write[]
  hasFailed: boolean
}

export class GroupWrites {
  readonly #turn: Turn
  readonly #memory: CoordinatorMemory
  readonly #settings: Pick<GroupSettings, 'batchBytesMax'>
  readonly #reader: ReadsBack
  readonly #backlogs = new Map<string, Backlog>()
  #isLoadedCommitted = true

  constructor(
    turn: Turn,
    memory: CoordinatorMemory,
    settings: Pick<GroupSettings, 'batchBytesMax'>,
    reader: ReadsBack,
  ) {
    this.#turn = turn
    this.#memory = memory
    this.#settings = settings
    this.#reader = reader
  }

  /**
   * The loaded records may still be lost. Until they are committed, stable offsets and the members of consumer groups
   * wait.
   */
  awaitLoaded(): void {
    this.#isLoadedCommitted = false
    this.#turn.append([], (error) => {
      if (error === ErrorCode.None) this.#isLoadedCommitted = true
      else this.#turn.schedule(new Timer(() => this.awaitLoaded()), RETRY_MS)
    })
  }

  /** Returns why the group cannot take a change with these records now, or None. */
  validate(groupId: string, records: readonly CoordinatorRecord[]): ErrorCode {
    if (records.length === 0) return ErrorCode.None
    if (this.#backlogs.get(groupId)?.hasFailed) return ErrorCode.CoordinatorNotAvailable
    return BATCH_HEADER_BYTES + bytesOf(records) > this.#settings.batchBytesMax
      ? ErrorCode.MessageTooLarge
      : validateReadable(records, this.#reader)
  }

  /** The records reach the log together, unless the coordinator ends first. */
  write(groupId: string, records: readonly CoordinatorRecord[]): void {
    if (records.length === 0) return
    const write = { records, bytes: bytesOf(records), waiting: [] }
    this.#memory.add(write.bytes)
    const known = this.#backlogs.get(groupId)
    if (known !== undefined) {
      known.writes.push(write)
      return
    }
    const backlog = { writes: [write], hasFailed: false }
    this.#backlogs.set(groupId, backlog)
    this.#append(groupId, backlog)
  }

  /**
   * Appends a classic group's record, whose state changes only once it is durable. It stays behind the records of a
   * conversion.
   */
  writeClassic(groupId: string, record: CoordinatorRecord, settled: Settled): void {
    const backlog = this.#backlogs.get(groupId)
    if (backlog === undefined) this.#turn.append([record], settled)
    else {
      this.write(groupId, [record])
      backlog.writes.at(-1)!.waiting.push(settled)
    }
  }

  /** Calls `settled` once all of the group's records are committed, or at the first failure. That may be at once. */
  whenCommitted(groupId: string, settled: Settled): void {
    const backlog = this.#backlogs.get(groupId)
    const afterLoad = () => settled(this.#isLoadedCommitted ? ErrorCode.None : ErrorCode.CoordinatorNotAvailable)
    if (backlog === undefined && this.#isLoadedCommitted) settled(ErrorCode.None)
    else if (backlog === undefined) this.#turn.whenSettled(afterLoad)
    else if (backlog.hasFailed) settled(ErrorCode.CoordinatorNotAvailable)
    else backlog.writes.at(-1)!.waiting.push(settled)
  }

  #append(groupId: string, backlog: Backlog): void {
    // A merged batch may have failed by its size.
    let bytesLeft = backlog.hasFailed ? 0 : this.#settings.batchBytesMax - BATCH_HEADER_BYTES
    const merged = backlog.writes.filter(({ bytes }, i) => {
      bytesLeft -= bytes
      return i === 0 || bytesLeft >= 0
    })
    const records = merged.flatMap((write) => write.records)
    this.#turn.append(records, (error) => this.#onSettled(groupId, backlog, merged.length, error))
  }

  #onSettled(groupId: string, backlog: Backlog, count: number, error: number): void {
    const { writes } = backlog
    backlog.hasFailed = error !== ErrorCode.None
    const settled = backlog.hasFailed ? writes : writes.splice(0, count)
    const waiting = settled.flatMap((write) => write.waiting.splice(0))
    if (backlog.hasFailed) this.#turn.schedule(new Timer(() => this.#retry(groupId, backlog, count, error)), RETRY_MS)
    else {
      for (const { bytes } of settled) this.#memory.add(-bytes)
      if (writes.length === 0) this.#backlogs.delete(groupId)
      else this.#append(groupId, backlog)
    }
    for (const each of waiting) each(error)
  }

  /**
   * After a timeout the records are in the log already. Apache Kafka could not load them twice, so they are only
   * awaited.
   */
  #retry(groupId: string, backlog: Backlog, count: number, error: number): void {
    if (error !== ErrorCode.RequestTimedOut && error !== ErrorCode.NotEnoughReplicasAfterAppend)
      this.#append(groupId, backlog)
    else
      this.#turn.append([], (next) => this.#onSettled(groupId, backlog, count, next === ErrorCode.None ? next : error))
  }
}

function bytesOf(records: readonly CoordinatorRecord[]): number {
  return records.reduce((sum, { key, value }) => sum + RECORD_BYTES + key.length + (value?.length ?? 0), 0)
}
