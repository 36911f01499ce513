// Tells whether the journals and checkpoints in a data directory still describe its segments. They do not once another
// broker, Apache Kafka, has run there. The metadata log has the incarnation id of the broker that registered last.
// `millrace.incarnations` lists the ids that were millrace's, and says whether its last run shut down cleanly, with
// everything in segments.
//
// Thread: control. The calls come in this order:
// - `remember`, if this run registers before it knows the metadata.
// - `open`, when the metadata is known. If another broker has run here, the caller removes the journals and
//   checkpoints.
// - `begin`, before a new journal or checkpoint is written.
// - `takenOver`, when all logs are recovered and before the first append.
// - `end`, after the last append.
//
// If a start crashes before `takenOver`, the logs still count as the other broker's. The next start scans them in full
// too, and knows how far they were fsynced.
import type { Disk } from '../lib/env.ts'
import { readSmallFile, replaceSmallFile } from '../lib/files.ts'
import { join } from '../lib/paths.ts'
import type { Uuid } from '../model/uuid.ts'
import { shardsOnDisk } from './checkpoint.ts'

const FILE = 'millrace.incarnations'
/** The last registration in the metadata log is this run's or the one before it, unless the log is an older copy. */
const LATEST = 2
const REMEMBERED_MAX = 1000

interface Content {
  /** The incarnation ids of millrace's runs, the latest last. */
  readonly incarnations: readonly Uuid[]
  readonly isClean: boolean
  /** The logs that the other broker left are not recovered yet. */
  readonly isTakingOver?: boolean
}

export class Incarnations {
  readonly #disk: Disk
  readonly #path: string
  readonly #registered: Uuid | null
  #ours: readonly Uuid[]
  /** Another broker has run here since our last run, or before our first. */
  readonly isForeign: boolean

  /** Records `next` before the run registers with it, because the run may end before `begin`. */
  static async remember(disk: Disk, directory: string, next: Uuid): Promise<void> {
    const path = join(directory, FILE)
    const text = await readSmallFile(disk, path)
    // Without the file it is not known yet which broker ran last.
    if (text === null) return
    const content = parse(path, text)
    const incarnations = [...content.incarnations, next].slice(-REMEMBERED_MAX)
    await replaceSmallFile(disk, path, `${JSON.stringify({ ...content, incarnations })}\n`)
  }

  /**
   * `registered` is this node's incarnation id in the metadata log, or null if it never registered. Throws if the
   * journals have records that a later broker did not see.
   */
  static async open(disk: Disk, directory: string, registered: Uuid | null): Promise<Incarnations> {
    const path = join(directory, FILE)
    const text = await readSmallFile(disk, path)
    const hasJournals = (await shardsOnDisk(disk, directory)).length > 0
    const nothing: Content = { incarnations: [], isClean: false }
    const { incarnations, isClean, isTakingOver = false } = text === null ? nothing : parse(path, text)
    // Journals without the file come from a release that did not write it.
    // The metadata log may be an older copy. After a clean stop that makes no difference: another broker may have run since.
    const possible = isClean ? incarnations.slice(-LATEST) : incarnations
    const isOurs = registered === null || (text === null ? hasJournals : possible.includes(registered))
    if (!isOurs && hasJournals && !isClean && !isTakingOver) {
      throw new Error(
        `${directory}: another broker has run here after millrace had been killed, or had left records in its journals. ` +
          'The other broker did not see those records, so neither can continue without losing data',
      )
    }
    return new Incarnations(disk, path, registered, incarnations, !isOurs || isTakingOver)
  }

  private constructor(disk: Disk, path: string, registered: Uuid | null, ours: readonly Uuid[], isForeign: boolean) {
    this.#disk = disk
    this.#path = path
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
  end(): Promise<void> {
    return this.#store({ isClean: true })
  }

  #store(state: Omit<Content, 'incarnations'>): Promise<void> {
    const content: Content = { incarnations: this.#ours, ...state }
    return replaceSmallFile(this.#disk, this.#path, `${JSON.stringify(content)}\n`)
  }
}

function parse(path: string, text: string): Content {
  try {
    const content = JSON.parse(text) as Content
    if (Array.isArray(content.incarnations) && typeof content.isClean === 'boolean') return content
  } catch {
    // The error is thrown below.
  }
  throw new Error(`${path} is malformed: it has no list of incarnations`)
}
