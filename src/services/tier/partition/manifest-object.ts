// Reads and writes one partition's manifest, and lists the objects beside it.
//
// Invariant: a write replaces exactly the manifest that it was derived from. The caller runs one write at a time.
import type { Random } from '../../../base/lib/env.ts'
import { groupBy } from '../../../base/lib/group-by.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import { Damaged, decodeDocument, encodeDocument } from '../format/documents.ts'
import type { Manifest, Run } from '../format/manifest.ts'
import type { Store } from '../stores/store.ts'

const PAGE_RUNS = 1000
const AT_ONCE = 8
const NAME = /^\d{20}-\d+-[\da-f]{16}$/

/** Old runs lie in pages, which never change, so that a write stays small. */
type Pages = ReadonlyMap<string, readonly Run[]>

/** A manifest as it was read or written. */
export interface Revision {
  readonly manifest: Manifest
  readonly etag: string
  readonly pages: Pages
}

/** The objects that share a name: those of a run, or a page. */
export interface Named {
  readonly name: string
  readonly baseOffset: number
  /** The epoch of the leader that uploaded them. */
  readonly leaderEpoch: number
  readonly keys: readonly string[]
  /** The keys of the objects with records, in their order. */
  readonly logs: readonly string[]
}

/** Returns the name of the run or page that the object belongs to. */
export function nameIn(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1).split('.')[0]!
}

/** Returns -1 for an object without records. */
export function logNumberOf(key: string): number {
  return Number(/\.(\d+)\.log$/.exec(key)?.[1] ?? -1)
}

export class ManifestObject {
  readonly store: Store
  /** It ends with a slash. */
  readonly folder: string
  /** The latest revision that this node has seen. */
  known: Revision | null = null
  readonly #random: Random
  readonly #pageRuns: number

  constructor(store: Store, topicFolder: string, partition: number, random: Random, pageRuns = PAGE_RUNS) {
    this.store = store
    this.folder = `${topicFolder}/${partition}/`
    this.#random = random
    this.#pageRuns = pageRuns
  }

  newName(baseOffset: number, leaderEpoch: number): string {
    return `${`${baseOffset}`.padStart(20, '0')}-${leaderEpoch}-${Buffer.from(this.#random.bytes(8)).toString('hex')}`
  }

  async read(): Promise<Revision | null> {
    const key = `${this.folder}manifest`
    const found = await this.store.get(key)
    if (found === null) return null
    if (found.etag !== '' && found.etag === this.known?.etag) return this.known
    const { pages: names, ...stored } = decodeDocument<Manifest & { pages: string[] }>(found.bytes, key)
    const pages = new Map(names.map((name) => [name, this.known?.pages.get(name) ?? []]))
    await forEachLimited(
      pages,
      AT_ONCE,
      async ([name, runs]) => runs.length > 0 || pages.set(name, await this.document(name, 'page')),
    )
    const runs = [...[...pages.values()].flat(), ...stored.runs].filter(
      ({ endOffset }) => endOffset > stored.startOffset,
    )
    this.known = { manifest: { ...stored, runs }, etag: found.etag, pages }
    return this.known
  }

  /** Names come from the store, so they must not lead out of the folder. */
  keyOf(name: string, extension: string): string {
    if (!NAME.test(name) || !/^(\d+\.)?\w+$/.test(extension))
      throw new Error(`${this.folder}manifest names an invalid object`)
    return `${this.folder}${name}.${extension}`
  }

  async document<Body>(name: string, extension: string): Promise<Body> {
    const key = this.keyOf(name, extension)
    const found = await this.store.get(key)
    if (found === null) throw new Damaged(key, 'is missing')
    return decodeDocument(found.bytes, key)
  }

  /** If it rejects, the write may have landed, or may land later. The next read tells. */
  async write(before: Revision | null, changed: Manifest): Promise<Revision> {
    const manifest = { ...changed, counter: (before?.manifest.counter ?? 0) + 1 }
    const { pages, runs } = await this.#paged(before?.pages ?? new Map(), manifest)
    const bytes = encodeDocument({ ...manifest, pages: [...pages.keys()], runs })
    const etag = await this.store.put(`${this.folder}manifest`, bytes, before?.etag ?? null)
    if (etag === null) throw new Error(`${this.folder}manifest was changed by another writer`)
    this.known = { manifest, etag, pages }
    return this.known
  }

  /** It leaves out the manifest, and whatever millrace has not written. */
  async list(): Promise<Named[]> {
    const all = (await this.store.list(this.folder)).map((object) => this.folder + object)
    return [...groupBy(all, nameIn)].flatMap(([name, keys]) => {
      const [baseOffset = 0, leaderEpoch = 0] = name.split('-').map(Number)
      const logs = keys.filter((key) => logNumberOf(key) >= 0).sort((a, b) => logNumberOf(a) - logNumberOf(b))
      return NAME.test(name) ? { name, baseOffset, leaderEpoch, keys, logs } : []
    })
  }

  /**
   * Like `read`, for a writer. A manifest is written before any run, so runs without one are all that is left of a
   * history.
   */
  async readOrRequireEmpty(): Promise<Revision | null> {
    const revision = await this.read()
    if (revision === null && (await this.list()).some(({ logs }) => logs.length > 0))
      throw new Damaged(`${this.folder}manifest`, 'is missing beside its records: `millrace tier repair` rebuilds it')
    return revision
  }

  /** Resolves to a revision by which a write replaces a manifest that cannot be read. */
  async standIn(manifest: Manifest): Promise<Revision | null> {
    const found = await this.store.get(`${this.folder}manifest`)
    return found && { manifest, etag: found.etag, pages: new Map() }
  }

  remove(all: readonly Named[]): Promise<void> {
    return forEachLimited(
      all.flatMap(({ keys }) => keys),
      AT_ONCE,
      (key) => this.store.remove(key),
    )
  }

  /** A page stays if its runs have changed by nothing but the start. Returns the runs that are in no page. */
  async #paged(
    before: Pages,
    { runs, startOffset, leaderEpoch }: Manifest,
  ): Promise<{ pages: Pages; runs: readonly Run[] }> {
    const pages = new Map<string, readonly Run[]>()
    const rest = [...runs]
    const add = async (some: readonly Run[]) => {
      const name = this.newName(some[0]!.baseOffset, leaderEpoch)
      await this.store.put(this.keyOf(name, 'page'), encodeDocument(some))
      pages.set(name, some)
    }
    for (const [name, old] of before) {
      const some = rest.splice(0, rest.findLastIndex(({ baseOffset }) => baseOffset < old.at(-1)!.endOffset) + 1)
      const live = old.filter(({ endOffset }) => endOffset > startOffset)
      const isSame =
        live.length === some.length &&
        live.every((run, i) => run.name === some[i]!.name && run.endOffset === some[i]!.endOffset)
      if (some.length > 0 && isSame) pages.set(name, old)
      else if (some.length > 0) await add(some)
    }
    while (rest.length > this.#pageRuns) await add(rest.splice(0, this.#pageRuns))
    return { pages, runs: rest }
  }
}
