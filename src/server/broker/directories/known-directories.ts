// Distinguishes a new log directory from one whose disk is missing. Both are empty, and a start may format only the new
// one.
//
// The first log directory has a file with the ids of all directories that the node has had. If all of them are present,
// an empty directory is a newly added one. Otherwise only `millrace format` formats it.
//
// Owner: the control thread, at a start.
import { type Disk, DiskError } from '../../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'
import { missingMountOf } from '../../../base/lib/mounts.ts'
import { join } from '../../../base/lib/paths.ts'
import { isSameValue } from '../../../base/lib/same-value.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { type LogDirectory, LogDirectoryError, readLogDirectory } from '../../../cluster/raft/store/log-directory.ts'

const FILE = 'millrace.log-dirs'

/** The directory is not formatted, and its disk may be missing. The message says how to go on. */
export class MissingDiskError extends LogDirectoryError {
  override name = 'MissingDiskError'
}

export class KnownDirectories {
  readonly #disk: Disk
  readonly #firstPath: string
  /** Null if the node has run without the file, so that its earlier directories are unknown. */
  readonly #known: readonly Uuid[] | null
  readonly #formatted: readonly LogDirectory[]

  /** Writes nothing. `isNewNode` is true if the node formats its directories itself, and has no metadata yet. */
  static async read(disk: Disk, paths: readonly string[], isNewNode: boolean): Promise<KnownDirectories> {
    const formatted: LogDirectory[] = []
    for (const path of paths) {
      // A directory that has failed is reported when it is opened.
      const directory = await readLogDirectory(disk, path).catch((error: Error) => {
        if (error instanceof DiskError) return null
        throw error
      })
      if (directory !== null) formatted.push(directory)
    }
    const text = await readSpareFile(disk, join(paths[0]!, FILE))
    const known = text?.split('\n').filter((line) => line !== '') ?? (isNewNode ? [] : null)
    return new KnownDirectories(disk, paths[0]!, known, formatted)
  }

  private constructor(
    disk: Disk,
    firstPath: string,
    known: readonly Uuid[] | null,
    formatted: readonly LogDirectory[],
  ) {
    this.#disk = disk
    this.#firstPath = firstPath
    this.#known = known
    this.#formatted = formatted
  }

  /** Resolves to whether the directory is new, so that it is to be formatted. Rejects if its disk may be missing. */
  async isNew(path: string): Promise<boolean> {
    if ((await readLogDirectory(this.#disk, path)) !== null) return false
    const sign = this.#signOfEarlierUse(path)
    if (sign === null) return true
    const clusterId = this.#formatted[0]?.clusterId ?? '<id>'
    throw new MissingDiskError(
      `${path} has no meta.properties, and ${sign}. If its disk is not mounted, mount it and start again. If the disk is new, ` +
        `format it first: \`millrace format --ignore-formatted --cluster-id ${clusterId}\` with the settings of this node`,
    )
  }

  /**
   * `ids` names this run's directories, with '' for one that could not be opened. The file is durable when it resolves.
   */
  async store(ids: readonly Uuid[]): Promise<void> {
    const known = this.#known
    const isComplete = !ids.includes('')
    if (!isComplete && known === null) return
    // A directory that was taken out of log.dirs is forgotten, but not while it may be the one that is missing.
    const kept = isComplete ? ids : [...new Set([...known!, ...ids])].filter((id) => id !== '')
    if (!isSameValue(kept, known))
      await replaceSmallFile(this.#disk, join(this.#firstPath, FILE), `${kept.join('\n')}\n`)
  }

  /** Returns the reason why the empty directory may not be new, or null if it is new. */
  #signOfEarlierUse(path: string): string | null {
    const mountPoint = missingMountOf(path)
    if (mountPoint !== null) return `${mountPoint} is in /etc/fstab and not mounted`
    const [other] = this.#formatted
    if (path === this.#firstPath)
      return other === undefined ? null : `${other.path} belongs to a node that had a first directory`
    if (this.#known === null) return 'this node was set up before'
    const missing = this.#known.find((id) => !this.#formatted.some(({ directoryId }) => directoryId === id))
    return missing === undefined ? null : `the directory ${missing} of this node is missing`
  }
}
