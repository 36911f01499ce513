// The journal's control records: where logs begin, how far their segments are synced, and where they were cut.
//
// Recovery reads them before anything else, since they say what not to take from files and journals.
import type { GroupEntry } from '../../journal/group.ts'
import {
  ENTRY_LEADER_EPOCH,
  ENTRY_LOG_START,
  ENTRY_RESTART,
  ENTRY_SYNCED,
  isBatchEntry,
} from '../../log/entry-kinds.ts'
import { PartitionMap, type ReadonlyPartitionMap } from '../../model/partition-map.ts'
import { type Uuid, uuidFromWords } from '../../model/uuid.ts'

/** The control records of one partition, summed up. */
export interface JournalEntries {
  /** Where the log begins; 0 if nothing was deleted. */
  logStartOffset: number
  /** How far the log's segments are synced, though no row says so; 0 if that is not known. */
  syncedOffset: number
  /** The offsets at which the log was cut, in order. */
  truncations: number[]
  /** The lowest cut that the log's row does not know of; Infinity if there is none. */
  cutOffset: number
  /** The last leader epoch that began before it had a batch, and where it began; null if there is none. */
  leaderEpoch: readonly [epoch: number, startOffset: number] | null
  /** The offset at which the log began anew, empty, if its row does not know of that: then its files do not count. Else null. */
  restartOffset: number | null
}

export const NO_CONTROLS: JournalEntries = {
  logStartOffset: 0,
  syncedOffset: 0,
  truncations: [],
  cutOffset: Number.POSITIVE_INFINITY,
  leaderEpoch: null,
  restartOffset: null,
}

/** Where the log begins. `storedStart` is what Kafka's file says: it may be from before a restart that only the journal knows. */
export function logStartOf({ logStartOffset, restartOffset }: JournalEntries, storedStart: number): number {
  return restartOffset === null ? Math.max(logStartOffset, storedStart) : logStartOffset
}

/** Whether the records say something of the log's files. A leader epoch does not. */
export function concernsFiles({ logStartOffset, syncedOffset, truncations }: JournalEntries): boolean {
  return logStartOffset > 0 || syncedOffset > 0 || truncations.length > 0
}

export type ControlsByPartition = ReadonlyPartitionMap<JournalEntries>

/** Puts together what the records say, in the order of the journal. */
export class ControlsFound {
  readonly #byPartition = new PartitionMap<JournalEntries>()

  get byPartition(): ControlsByPartition {
    return this.#byPartition
  }

  /** The second pass uses these cuts. The map has only logs that were cut. */
  cuts(): ReadonlyPartitionMap<Cuts> {
    const cuts = new PartitionMap<Cuts>()
    this.#byPartition.forEach(({ truncations }, topicId, partition) => {
      if (truncations.length > 0) cuts.set(topicId, partition, new Cuts(truncations))
    })
    return cuts
  }

  /** `isInRows`: the checkpoint's rows are newer than the record. */
  note({ kind, topicIdWords, partition, baseOffset, leaderEpoch }: GroupEntry, isInRows: boolean): void {
    if (isBatchEntry(kind)) return
    const controls = this.#of(uuidFromWords(topicIdWords), partition)
    if (kind === ENTRY_LOG_START) controls.logStartOffset = Math.max(controls.logStartOffset, baseOffset)
    else if (kind === ENTRY_RESTART) {
      controls.logStartOffset = baseOffset
      controls.syncedOffset = 0
      controls.leaderEpoch = null
      controls.truncations.push(0)
      if (!isInRows) controls.restartOffset = baseOffset
    } else if (kind === ENTRY_SYNCED) controls.syncedOffset = Math.max(controls.syncedOffset, baseOffset)
    else if (kind === ENTRY_LEADER_EPOCH) controls.leaderEpoch = [leaderEpoch, baseOffset]
    else {
      if (controls.leaderEpoch !== null && controls.leaderEpoch[1] >= baseOffset) controls.leaderEpoch = null
      controls.syncedOffset = Math.min(controls.syncedOffset, baseOffset)
      controls.truncations.push(baseOffset)
      if (!isInRows) controls.cutOffset = Math.min(controls.cutOffset, baseOffset)
    }
  }

  #of(topicId: Uuid, partition: number): JournalEntries {
    let controls = this.#byPartition.get(topicId, partition)
    if (controls === undefined) {
      controls = { ...NO_CONTROLS, truncations: [] }
      this.#byPartition.set(topicId, partition, controls)
    }
    return controls
  }
}

/** The truncations of one log that the second pass has not come to yet. */
export class Cuts {
  /** For each truncation, the lowest offset of it and all later ones. */
  readonly #lowest: number[]
  #passed = 0

  constructor(truncations: readonly number[]) {
    this.#lowest = [...truncations]
    for (let i = this.#lowest.length - 2; i >= 0; i--) {
      this.#lowest[i] = Math.min(this.#lowest[i]!, this.#lowest[i + 1]!)
    }
  }

  /** The second pass has come to the next truncation. */
  pass(): void {
    this.#passed++
  }

  /** A later truncation takes the batch at `baseOffset`. */
  isCut(baseOffset: number): boolean {
    return this.#passed < this.#lowest.length && baseOffset >= this.#lowest[this.#passed]!
  }
}
