// Removes the objects that a partition's manifest does not list, as far as it can account for them.
//
// Invariant: objects are removed only after a manifest write of this leader has succeeded, and only if one of these
// holds:
//   - they have no records;
//   - this leader has dropped their run from the manifest, or has failed to add it;
//   - each of their offsets lies before the start, or in a listed run that was just read and found intact.
// A manifest may be stale, so that it merely lacks a run proves nothing.
import { runsWithin } from '../../../storage/log/tier-state.ts'
import type { Manifest } from '../format/manifest.ts'
import type { ManifestObject, Named, Revision } from './manifest-object.ts'
import type { RunChecker } from './run-checker.ts'

export type Checker = Pick<RunChecker, 'check' | 'endOf'>

export class Sweeper {
  /** This process has not swept yet, or has left objects behind since. */
  isDue = true
  readonly #object: ManifestObject
  readonly #checker: Checker
  readonly #uploading = new Set<string>()
  readonly #discarded = new Set<string>()
  /** The manifest covers another unlisted run once it reaches this offset. */
  #awaitedOffset = Number.POSITIVE_INFINITY

  constructor(object: ManifestObject, checker: Checker) {
    this.#object = object
    this.#checker = checker
  }

  /** `upload` names its runs by its argument, and adds them to the manifest. Sweeps spare them until it ends. */
  async sparing<Result>(
    leaderEpoch: number,
    upload: (newName: (baseOffset: number) => string) => Promise<Result>,
  ): Promise<Result> {
    const names: string[] = []
    try {
      return await upload((baseOffset) => {
        const name = this.#object.newName(baseOffset, leaderEpoch)
        names.push(name)
        this.#uploading.add(name)
        return name
      })
    } finally {
      for (const name of names) this.#uploading.delete(name)
      this.discard(names, this.#object.known?.manifest)
    }
  }

  /** The leader gives up these runs, except for those that the manifest lists. */
  discard(names: readonly string[], manifest: Manifest | undefined): void {
    for (const name of names) this.#discarded.add(name)
    for (const { name } of manifest?.runs ?? []) this.#discarded.delete(name)
    this.isDue ||= this.#discarded.size > 0
  }

  /**
   * A log that goes on at `offset` will have other records than the unlisted runs beyond it, so the returned manifest
   * keeps those.
   */
  async keepingBeyond(manifest: Manifest, offset: number): Promise<Manifest> {
    const kept = [...(manifest.kept ?? [])]
    for (const named of await this.#unlisted(manifest))
      if (named.logs.length > 0 && !this.#discarded.has(named.name) && (await this.#checker.endOf(named)) > offset)
        kept.push(named.name)
    return kept.length === 0 ? manifest : { ...manifest, kept }
  }

  /** The revision is the result of the caller's own write. */
  async sweep({ manifest, pages }: Revision): Promise<void> {
    if (!this.isDue && manifest.endOffset < this.#awaitedOffset) return
    const discarded = new Set(this.#discarded)
    const removable: Named[] = []
    this.#awaitedOffset = Number.POSITIVE_INFINITY
    for (const named of await this.#unlisted(manifest)) {
      if (pages.has(named.name)) continue
      if (named.logs.length === 0 || discarded.has(named.name) || (await this.#isCovered(named, manifest)))
        removable.push(named)
    }
    await this.#object.remove(removable)
    for (const name of discarded) this.#discarded.delete(name)
    this.isDue = this.#discarded.size > 0
  }

  /** Objects of a later epoch may be a successor's uploads. */
  async #unlisted({ runs, kept = [], leaderEpoch }: Manifest): Promise<Named[]> {
    const all = await this.#object.list()
    const spared = new Set([...runs.map(({ name }) => name), ...kept, ...this.#uploading])
    return all.filter((each) => !spared.has(each.name) && each.leaderEpoch <= leaderEpoch)
  }

  async #isCovered(named: Named, { runs, endOffset }: Manifest): Promise<boolean> {
    const end = await this.#checker.endOf(named)
    if (end > endOffset) {
      this.#awaitedOffset = Math.min(this.#awaitedOffset, end)
      return false
    }
    for (const run of runsWithin(runs, named.baseOffset, end))
      if (run.isPartial || (await this.#checker.check(run, 'full')) !== null) return false
    return true
  }
}
