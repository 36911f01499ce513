// Reads one journal of the last run, as often as recovery needs it. `open` decides once how: replay.ts reads an intact
// journal, and salvage.ts any other.
//
// Owner: a shard during recovery. All shards that read a journal come to the same result.
import { LIMITS } from '../../base/config/limits.ts'
import { isUnreadable } from '../../base/lib/unreadable.ts'
import type { Arena } from '../../base/memory/arena.ts'
import { isBatchEntry } from '../log/entry-kinds.ts'
import type { BatchCheck } from './batch-check.ts'
import { type Checkpoint, journalPath } from './checkpoint.ts'
import { CorruptJournalError } from './corrupt-journal-error.ts'
import {
  type ExpectedJournal,
  expectedJournal,
  hasManifest,
  isManifestReadable,
  type JournalPlace,
  longestFileBytes,
  requireFiles,
} from './manifest.ts'
import { readNeededRun } from './needed-run.ts'
import { checkHeadlessFiles, isBlank, type ReplayOptions, replayJournal } from './replay.ts'
import { replaySalvage, type Salvage, type SalvageVisitor, salvageJournal } from './salvage.ts'
import type { JournalEntry } from './write-format.ts'

export type JournalVisitor = Pick<SalvageVisitor, 'onEntry'> &
  Partial<Pick<SalvageVisitor, 'onFileEnd' | 'onTorn' | 'onLostBatch'>>

export interface JournalDamage {
  /** The first thing that was found, in words. */
  readonly fault: string
  /** Whether acknowledged records may be among what is missing. */
  readonly hasLoss: boolean
  /** The files that may have remains of them. */
  readonly paths: readonly string[]
}

/** What `open` has found out, for a shard that has no reason to read the journal. */
export type JournalState = Pick<JournalReader, 'hasManifest' | 'isClosed'>

export class JournalReader {
  readonly checkpoint: Checkpoint
  readonly place: JournalPlace
  /** The journal has entries without a batch, by which logs are opened. */
  hasBatchless = false
  /** Without its manifest, a journal that has lost its end looks complete. */
  isManifestDamaged = false
  /** The run has left a manifest, as those of format 5 and later do. */
  hasManifest = false
  /** A clean shutdown has drained everything, and written the checkpoint. */
  isClosed = false
  damage: JournalDamage | null = null
  readonly #options: ReplayOptions
  #salvage: Salvage | null = null
  /** The journal has nothing for this reader, so `read` finds no entry. */
  #isSkipped = false

  constructor(place: JournalPlace, checkpoint: Checkpoint, arena: Arena, check: BatchCheck) {
    this.checkpoint = checkpoint
    this.place = place
    this.#options = {
      ...place,
      arena,
      runEpoch: checkpoint.runEpoch,
      generation: checkpoint.generation,
      fromSequence: checkpoint.replayFromSequence,
      onWrite: (end) => check.beginWrite(end),
      isBatchIntact: (offset, entry) => check.isIntact(offset, entry),
      onEntry: () => undefined,
      onFileEnd: async () => undefined,
    }
  }

  /** See `Salvage`. */
  get lostSequence(): number {
    return this.#salvage?.lostSequence ?? 0
  }

  /** Takes the place of `open` for a journal that has lost nothing, and has no entry that is wanted. */
  skip({ hasManifest, isClosed }: JournalState): void {
    this.hasManifest = hasManifest
    this.isClosed = isClosed
    this.#isSkipped = true
  }

  /** Validates the whole journal, and changes nothing. `visit` may get an entry twice. */
  async open(visit: (entry: JournalEntry) => void): Promise<void> {
    if (this.#isSkipped) return
    const { place } = this
    const { runEpoch, replayFromSequence, unsyncedSequence } = this.checkpoint
    const neededRun = await readNeededRun(place.disk, place.directory)
    const isNeeded = neededRun === runEpoch
    this.isManifestDamaged = (isNeeded || (await hasManifest(place))) && !(await isManifestReadable(place))
    let expected = await expectedJournal(place, runEpoch)
    this.hasManifest = !expected.isGuessed
    this.isClosed = this.hasManifest && neededRun === 0
    // The seal proves that this is the shutdown's checkpoint, or one that needs just as little.
    this.#isSkipped = this.isClosed && replayFromSequence === expected.sealedSequence + 1
    if (this.#isSkipped) return
    if (isNeeded && this.isManifestDamaged) {
      const fileBytes = await longestFileBytes(place)
      const files = (await this.#countUpToBlank(fileBytes)) ?? Math.max(expected.files, LIMITS.journalFiles)
      expected = { ...expected, files, fileBytes }
    }

    const onEntry = (entry: JournalEntry) => {
      if (!isBatchEntry(entry.kind)) this.hasBatchless = true
      visit(entry)
    }
    const fault = await this.#faultOf(expected, onEntry)
    if (fault === null) return

    const salvage = await salvageJournal(this.#options, { ...expected, unsyncedSequence, isClosed: this.isClosed })
    this.#salvage = salvage
    const paths = new Set(
      Array.from(salvage.fileNumbersAtLoss, (number) => journalPath(place.directory, place.shard, number)),
    )
    await this.read({ onEntry, onLostBatch: (_entry, path) => void paths.add(path) })
    this.damage = { fault, hasLoss: salvage.lostSequence > 0 || paths.size > 0, paths: [...paths] }
  }

  async read(visitor: JournalVisitor): Promise<void> {
    if (this.#isSkipped) return
    const options = { ...this.#options, onLostBatch: () => undefined, ...visitor }
    if (this.#salvage === null) await replayJournal(options)
    else await replaySalvage(options, this.#salvage)
  }

  /**
   * A journal takes its lowest free file, so it has reached none after a blank one. Those may not exist yet, if a power
   * cut has torn the manifest during a first start. Resolves to null if no file is blank.
   */
  async #countUpToBlank(fileBytes: number): Promise<number | null> {
    const { disk, directory, shard } = this.place
    for (let number = 0; number < LIMITS.journalFiles; number++) {
      const path = journalPath(directory, shard, number)
      if ((await disk.sizeOf(path)) === fileBytes && (await isBlank(disk, path).catch(() => false))) return number + 1
    }
    return null
  }

  /** Resolves to null if the journal can be read from end to end. */
  async #faultOf(expected: ExpectedJournal, onEntry: ReplayOptions['onEntry']): Promise<string | null> {
    const { directory, shard } = this.place
    try {
      await requireFiles(this.place, expected)
      const next = await replayJournal({ ...this.#options, onEntry })
      await checkHeadlessFiles(this.#options)
      if (next >= this.checkpoint.unsyncedSequence && next > expected.sealedSequence) return null
      return `${directory}/millrace-shard-${shard}.journal-*: write ${next} was fsynced, but is missing or damaged`
    } catch (error) {
      if (error instanceof CorruptJournalError || isUnreadable(error)) return error.message
      throw error
    }
  }
}
