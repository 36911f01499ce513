// Checks that the store still has the objects of a run. It uses no cache, and the limit on downloads does not apply.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import { freeIfAlone } from '../../../base/lib/free-now.ts'
import { BATCH_HEADER_BYTES, batchBytes, batchLastOffset, isBatchIntact } from '../../../base/wire/record-batch.ts'
import { Damaged, damageOf } from '../format/documents.ts'
import type { Run } from '../format/manifest.ts'
import type { Chunk, RunIndex } from '../format/run-index.ts'
import type { ManifestObject, Named } from './manifest-object.ts'
import { Indexes, RunReader } from './run-reader.ts'
import { UNPACED } from './run-writer.ts'

/** A quick check reads the index, and the last byte of each object. A full one reads all, and compares the CRCs. */
export type Depth = 'quick' | 'full'

export class RunChecker {
  readonly #object: ManifestObject
  readonly #crc32c: Crc32c
  readonly #reader: RunReader
  /** The next check of a damaged run begins with the chunk that has failed. */
  readonly #failed = new Map<string, Chunk>()

  constructor(object: ManifestObject, crc32c: Crc32c) {
    this.#object = object
    this.#crc32c = crc32c
    this.#reader = new RunReader(object, new Indexes(), { crc32c, pace: UNPACED })
  }

  /** Resolves to the first damage, or to null. */
  async check(run: Run, depth: Depth): Promise<Damaged | null> {
    try {
      const all = (await this.#object.document<RunIndex>(run.name, 'index')).chunks
      const chunks = all.filter((_, i) => i === 0 || all[i - 1]!.endOffset < run.endOffset)
      if (depth === 'full') await this.#readAll(run, chunks)
      else
        for (const [i, chunk] of chunks.entries())
          if (chunks[i + 1]?.object !== chunk.object) await this.#readEnd(run, chunk)
      return null
    } catch (error) {
      return damageOf(error)
    }
  }

  /**
   * Resolves to the offset after the last batch of a run that may have no index, or to Infinity if that cannot be read.
   */
  async endOf({ logs, baseOffset }: Named): Promise<number> {
    const found = await this.#object.store.get(logs.at(-1)!)
    if (found === null) return baseOffset
    const { batches, isWhole } = intactBatchesIn(found.bytes, this.#crc32c)
    return isWhole ? batchLastOffset(batches.at(-1)!.view, 0) + 1 : Number.POSITIVE_INFINITY
  }

  async #readAll(run: Run, chunks: readonly Chunk[]): Promise<void> {
    for (const chunk of [this.#failed.get(run.name) ?? [], chunks].flat()) {
      this.#failed.set(run.name, chunk)
      freeIfAlone(await this.#reader.download({ run, chunk }))
    }
    this.#failed.delete(run.name)
  }

  async #readEnd({ name }: Run, { object, position, length }: Chunk): Promise<void> {
    const key = this.#object.keyOf(name, `${object}.log`)
    const found = await this.#object.store.get(key, { position: position + length - 1, length: 1 })
    if (!found?.bytes.length) throw new Damaged(key, found === null ? 'is missing' : 'is cut short')
  }
}

/** Returns the batches of an object up to the first that is corrupt. */
export function intactBatchesIn(bytes: Uint8Array, crc32c: Crc32c) {
  const batches: { readonly batch: Uint8Array; readonly view: DataView }[] = []
  let rest = bytes
  while (rest.length >= BATCH_HEADER_BYTES) {
    const view = new DataView(rest.buffer, rest.byteOffset, rest.length)
    const length = batchBytes(view, 0)
    const batch = rest.subarray(0, batchBytes(view, 0))
    if (length < BATCH_HEADER_BYTES || length > rest.length || !isBatchIntact(batch, crc32c)) break
    batches.push({ batch, view })
    rest = rest.subarray(length)
  }
  return { batches, isWhole: rest.length === 0 && batches.length > 0 }
}
