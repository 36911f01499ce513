// Removes the objects in a partition's folder that are no longer needed. Retention and compaction drop runs (stored
// ranges of batches) from the manifest, and failed uploads leave runs that it never listed. A sweep lists the folder,
// and removes such objects. tier-writer.ts starts it after writing the manifest.
//
// Owner: the tier thread, with one instance for each partition.
//
// It would be simpler to remove everything that the manifest does not list. But the manifest may be an old copy that
// somebody has put back, and an unlisted run may then be the only copy of its records. So each removal needs a reason.
//
// Invariant: objects are removed only after a manifest write of this leader has succeeded, which proves that it was not
// fenced, and only if one of these holds:
// - They have no records, like an old page of the manifest.
// - This leader has itself dropped their run from the manifest, or has failed to add it.
// - Each of their offsets lies before the log start, or in a listed run that was just read and found intact.
import { runsWithin } from '../../../../storage/log/tier-state.ts'
import type { Manifest } from '../format/manifest.ts'
import type { ObjectGroup, PartitionFolder, Revision } from './partition-folder.ts'
import type { RunChecker } from './run-checker.ts'

export type SweepChecker = Pick<RunChecker, 'check' | 'readEndOffset'>

/** Returns the name for a new run that begins at `baseOffset`. */
export type NewRunName = (baseOffset: number) => string

export class Sweeper {
  /**
   * Whether there may be something to remove. A sweep costs a listing, so it is skipped otherwise. The flag begins as
   * true, because an earlier process may have left objects behind.
   */
  isDue = true
  readonly #folder: PartitionFolder
  readonly #checker: SweepChecker
  /** The names of the runs that are being uploaded, and that the manifest cannot list yet. */
  readonly #uploading = new Set<string>()
  /** The names of the runs that this leader has dropped from the manifest, or has failed to add. */
  readonly #abandoned = new Set<string>()
  /**
   * The lowest end offset among the unlisted runs that reached beyond the manifest in the last sweep. Once the manifest
   * ends there or later, another sweep is worthwhile.
   */
  #nextSweepOffset = Number.POSITIVE_INFINITY

  constructor(folder: PartitionFolder, checker: SweepChecker) {
    this.#folder = folder
    this.#checker = checker
  }

  /**
   * Calls `uploadAndList`, which uploads runs and adds them to the manifest. It must get their names from its argument.
   * Sweeps leave those runs alone until it ends. Any that the manifest does not list by then are abandoned.
   */
  async protectUploads<Result>(
    leaderEpoch: number,
    uploadAndList: (newRunName: NewRunName) => Promise<Result>,
  ): Promise<Result> {
    const names: string[] = []
    const newRunName: NewRunName = (baseOffset) => {
      const name = this.#folder.newName(baseOffset, leaderEpoch)
      names.push(name)
      this.#uploading.add(name)
      return name
    }

    try {
      return await uploadAndList(newRunName)
    } finally {
      for (const name of names) this.#uploading.delete(name)
      this.abandonUnlessListed(names, this.#folder.lastSeen?.manifest)
    }
  }

  /**
   * Gives up the runs with these names, so that the next sweep removes them. Every run that `manifest` lists is exempt,
   * even if it was abandoned earlier: a write that seemed to fail may have succeeded after all.
   */
  abandonUnlessListed(names: readonly string[], manifest: Manifest | undefined): void {
    for (const name of names) this.#abandoned.add(name)
    for (const run of manifest?.runs ?? []) this.#abandoned.delete(run.name)
    if (this.#abandoned.size > 0) this.isDue = true
  }

  /**
   * Returns the manifest with every unlisted run that ends after `offset` added to `kept`. The leader's log continues
   * at `offset`, so it will put other records at those offsets. Once they are uploaded, a sweep would take the old runs
   * for duplicates, and remove the only copy of their records.
   */
  async keepUnlistedBeyond(manifest: Manifest, offset: number): Promise<Manifest> {
    const kept = [...(manifest.kept ?? [])]
    for (const group of await this.#findUnlisted(manifest)) {
      if (group.logKeys.length === 0 || this.#abandoned.has(group.name)) continue

      const endOffset = await this.#checker.readEndOffset(group)
      if (endOffset > offset) kept.push(group.name)
    }
    return kept.length === 0 ? manifest : { ...manifest, kept }
  }

  /** The revision must be the result of the caller's own write: see the invariant above. */
  async sweep({ manifest, pages }: Revision): Promise<void> {
    if (!this.isDue && manifest.endOffset < this.#nextSweepOffset) return
    this.#nextSweepOffset = Number.POSITIVE_INFINITY

    // Runs that are abandoned while this sweep is under way may be missing from its listing. They wait for the next
    // one.
    const abandoned = new Set(this.#abandoned)
    const removable: ObjectGroup[] = []
    for (const group of await this.#findUnlisted(manifest)) {
      if (pages.has(group.name)) continue

      const isUnwanted = group.logKeys.length === 0 || abandoned.has(group.name)
      if (isUnwanted || (await this.#isRedundant(group, manifest))) removable.push(group)
    }
    await this.#folder.removeGroups(removable)

    for (const name of abandoned) this.#abandoned.delete(name)
    this.isDue = this.#abandoned.size > 0
  }

  /**
   * Resolves to the groups that are neither listed runs, nor kept, nor being uploaded. It also leaves out those of a
   * later leader epoch, which a successor may be uploading right now.
   */
  async #findUnlisted({ runs, kept = [], leaderEpoch }: Manifest): Promise<ObjectGroup[]> {
    const groups = await this.#folder.listGroups()
    const protectedNames = new Set([...runs.map((run) => run.name), ...kept, ...this.#uploading])
    return groups.filter((group) => !protectedNames.has(group.name) && group.leaderEpoch <= leaderEpoch)
  }

  /**
   * Whether all offsets of an unlisted run lie before the log start, or in listed runs that are complete and intact.
   */
  async #isRedundant(group: ObjectGroup, manifest: Manifest): Promise<boolean> {
    const endOffset = await this.#checker.readEndOffset(group)
    if (endOffset > manifest.endOffset) {
      this.#nextSweepOffset = Math.min(this.#nextSweepOffset, endOffset)
      return false
    }

    for (const run of runsWithin(manifest.runs, group.baseOffset, endOffset)) {
      if (run.isPartial) return false
      const damage = await this.#checker.check(run, 'full')
      if (damage !== null) return false
    }
    return true
  }
}
