// Tells whether the journals and checkpoints in a data directory still describe its segments. They do not once another
// broker, Apache Kafka, has run there. The metadata log has the incarnation id of the broker that registered last.
// The record of the runs (run-state.ts) lists the ids that were millrace's, and says whether its last run shut down
// cleanly, with everything in segments. Each log directory has them, so that any may be replaced or become the first.
//
// Thread: control. The calls come in this order:
// - `remember`, if this run registers before it knows the metadata.
// - `open`, when the metadata is known. If another broker has run here, the caller removes the journals and
//   checkpoints after `begin`.
// - `begin`, before a journal or checkpoint is written or removed.
// - `takenOver`, when all logs are recovered and before the first append.
// - `end`, after the last append.
//
// If a start crashes before `takenOver`, the logs still count as the other broker's. The next start scans them in full
// too, and knows how far they were fsynced.
import type { Disk } from '../../base/lib/env.ts'
import { forEachLimited } from '../../base/lib/limited.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import { shardsOnDisk } from './checkpoint.ts'
import { readNeededRun } from './needed-run.ts'
import { changeRunState, readRunState } from './run-state.ts'
import { type Succession, successionIn } from './run-state-members.ts'

/** The last registration in the metadata log is this run's or the one before it, unless the log is an older copy. */
const LATEST = 2
const REMEMBERED_MAX = 1000

/** The online log directories of a node. */
export interface IncarnationFiles {
  readonly disk: Disk
  readonly paths: readonly string[]
  /** Runs `action` on each of them, and deals with one that fails. */
  each(action: (path: string) => Promise<void>): Promise<void>
}

export class Incarnations {
  readonly #files: IncarnationFiles
  readonly #registered: Uuid | null
  #ours: readonly Uuid[]
  /** Another broker has run here since our last run, or before our first. */
  readonly isForeign: boolean

  /**
   * Records `next` before the run registers with it, because the run may end before `begin`. That registration hides
   * the one before it. So Kafka's marker of a clean shutdown, with `cleanEpoch`, must tell now whether another broker
   * has run.
   */
  static async remember(files: IncarnationFiles, next: Uuid, cleanEpoch: number | null): Promise<void> {
    const content = await read(files)
    // Without a record it is not known yet which broker ran last.
    if (content === null) return
    const incarnations = [...content.incarnations, next].slice(-REMEMBERED_MAX)
    const hasOtherRun = content.cleanEpoch !== undefined && content.cleanEpoch !== cleanEpoch
    await store(files, { ...content, incarnations, ...(hasOtherRun && { isTakingOver: true }) })
  }

  /**
   * `registered` is this node's incarnation id in the metadata log, or null if it never registered. Throws if the
   * journals have records that a later broker did not see.
   */
  static async open(files: IncarnationFiles, registered: Uuid | null): Promise<Incarnations> {
    const { disk, paths } = files
    const content = await read(files)
    const hasJournals = (await shardsOnDisk(disk, paths[0]!)).length > 0
    const nothing: Succession = { incarnations: [], isClean: false }
    const { incarnations, isClean, isTakingOver = false } = content ?? nothing
    // Journals without a record come from a release that wrote none.
    // The metadata log may be an older copy. After a clean stop that makes no difference: another broker may have run
    // since.
    const possible = isClean ? incarnations.slice(-LATEST) : incarnations
    const isOurs = registered === null || (content === null ? hasJournals : possible.includes(registered))
    const isForeign = !isOurs || isTakingOver
    const hasBegunTakeover = isTakingOver && !isClean
    if (isForeign && !hasBegunTakeover) {
      if (hasJournals && !isClean) throw unseenRecords(paths[0]!)
      // A directory that was offline at a clean shutdown still needs its journals.
      for (const path of paths) if ((await readNeededRun(disk, path)) > 0) throw unseenRecords(path)
    }
    return new Incarnations(files, registered, incarnations, isForeign)
  }

  private constructor(files: IncarnationFiles, registered: Uuid | null, ours: readonly Uuid[], isForeign: boolean) {
    this.#files = files
    this.#registered = registered
    this.#ours = ours
    this.isForeign = isForeign
  }

  /**
   * Records that this run will register as `next`. Until it has, the registration that was found counts as this run's.
   */
  begin(next: Uuid): Promise<void> {
    const earlier = this.#ours.filter((each) => each !== this.#registered)
    const latest = this.#registered === null ? [next] : [this.#registered, next]
    this.#ours = [...earlier, ...latest].slice(-REMEMBERED_MAX)
    return this.#store({ isClean: false, isTakingOver: this.isForeign })
  }

  /** Records that recovery no longer depends on the other broker's view of its logs. */
  async takenOver(): Promise<void> {
    if (this.isForeign) await this.#store({ isClean: false })
  }

  /** Records a clean shutdown: every acknowledged record is in segments. */
  end(cleanEpoch: number): Promise<void> {
    return this.#store({ isClean: true, cleanEpoch })
  }

  #store(state: Omit<Succession, 'incarnations'>): Promise<void> {
    return store(this.#files, { incarnations: this.#ours, ...state })
  }
}

function unseenRecords(directory: string): Error {
  return new Error(
    `${directory}: another broker has run here after millrace had been killed, or had left records in its journals. ` +
      'The other broker did not see those records, so neither can continue without losing data',
  )
}

/** The first directory that knows any run decides. */
async function read({ disk, paths }: IncarnationFiles): Promise<Succession | null> {
  for (const directory of paths) {
    const content = successionIn(await readRunState(disk, directory))
    if (content !== null) return content
  }
  return null
}

function store(files: IncarnationFiles, content: Succession): Promise<void> {
  const members = { cleanEpoch: undefined, isTakingOver: undefined, ...content }
  return files.each((directory) => changeRunState(files.disk, directory, () => members))
}

/** For directories of which none may fail. */
export function incarnationFilesIn(disk: Disk, paths: readonly string[]): IncarnationFiles {
  return { disk, paths, each: (action) => forEachLimited(paths, 1, action) }
}
