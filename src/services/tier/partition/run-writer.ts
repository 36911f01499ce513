// Uploads batches as the objects of one run.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import { freeNow } from '../../../base/lib/free-now.ts'
import { batchLastOffset, batchMaxTimestamp } from '../../../base/wire/record-batch.ts'
import { encodeDocument } from '../format/documents.ts'
import { fingerprintOf, type Run } from '../format/manifest.ts'
import type { Chunk, RunIndex } from '../format/run-index.ts'
import type { ManifestObject } from './manifest-object.ts'

export const CHUNK_BYTES = 4 << 20
const OBJECT_BYTES = 16 << 20

export interface Transfers {
  readonly crc32c: Crc32c
  /** Resolves when this many bytes may be sent, or received. */
  pace(direction: 'uploaded' | 'downloaded', bytes: number): Promise<void>
}

export const UNPACED: Transfers['pace'] = async () => undefined

export class RunWriter {
  readonly #manifest: ManifestObject
  readonly #name: string
  readonly #transfers: Transfers
  readonly #chunks: { -readonly [Key in keyof Chunk]: Chunk[Key] }[] = []
  #buffer: Buffer
  #length = 0
  #object = 0
  #lastFingerprint: number | null = null

  /** The run is expected to have `bytes`. */
  constructor(manifest: ManifestObject, name: string, transfers: Transfers, bytes: number) {
    this.#manifest = manifest
    this.#name = name
    this.#transfers = transfers
    this.#buffer = Buffer.allocUnsafeSlow(Math.min(bytes, OBJECT_BYTES))
  }

  /** The offset after the last batch, or 0. */
  get endOffset(): number {
    return this.#chunks.at(-1)?.endOffset ?? 0
  }

  async add(batch: Uint8Array): Promise<void> {
    const isChunkFull = this.#length > 0 && this.#chunks.at(-1)!.length + batch.length > CHUNK_BYTES
    // A short chunk in the rest of the object would cost every reader a request.
    const isObjectFull = isChunkFull && this.#length + CHUNK_BYTES > OBJECT_BYTES
    if (isObjectFull || this.#length + batch.length > this.#buffer.length) await this.#flush()
    if (batch.length > this.#buffer.length) this.#buffer = Buffer.allocUnsafeSlow(batch.length)
    if (this.#length === 0 || isChunkFull)
      this.#chunks.push({
        object: this.#object,
        position: this.#length,
        length: 0,
        endOffset: 0,
        largestTimestamp: -1,
        crc: 0,
      })
    const chunk = this.#chunks.at(-1)!
    const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
    this.#buffer.set(batch, this.#length)
    this.#length += batch.length
    chunk.length += batch.length
    chunk.endOffset = batchLastOffset(view, 0) + 1
    this.#lastFingerprint = fingerprintOf(view, chunk.endOffset - 1)
    chunk.largestTimestamp = Math.max(chunk.largestTimestamp, batchMaxTimestamp(view, 0))
  }

  async finish(
    { baseOffset, endOffset, writtenMs }: Pick<Run, 'baseOffset' | 'endOffset' | 'writtenMs'>,
    index: Omit<RunIndex, 'chunks'>,
  ): Promise<Run> {
    const chunks = this.#chunks
    const name = this.#name
    await this.#flush()
    freeNow(this.#buffer)
    await this.#put('index', encodeDocument({ chunks, ...index, endOffset, writtenMs }))
    const bytes = chunks.reduce((sum, { length }) => sum + length, 0)
    return {
      name,
      baseOffset,
      endOffset,
      bytes,
      largestTimestamp: Math.max(-1, ...chunks.map((each) => each.largestTimestamp)),
      writtenMs,
      lastFingerprint: this.endOffset === endOffset ? this.#lastFingerprint : null,
    }
  }

  async #flush(): Promise<void> {
    if (this.#length === 0) return
    for (const chunk of this.#chunks)
      if (chunk.object === this.#object)
        chunk.crc = this.#transfers.crc32c(this.#buffer, chunk.position, chunk.length, 0)
    await this.#put(`${this.#object++}.log`, this.#buffer.subarray(0, this.#length))
    this.#length = 0
  }

  async #put(extension: string, bytes: Uint8Array): Promise<void> {
    await this.#transfers.pace('uploaded', bytes.length)
    await this.#manifest.store.put(this.#manifest.keyOf(this.#name, extension), bytes)
  }
}
