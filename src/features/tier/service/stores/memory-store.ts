// Implements `Store` in memory, for an embedded broker that keeps nothing on disk, for tests and for the simulator.
//
// Owner: the thread that created it. No other thread or process sees its objects.
//
// Bytes are copied on the way in and on the way out, because callers reuse and free their buffers.
import type { ByteRange, Store, StoredObject } from './store.ts'

export class MemoryStore implements Store {
  readonly objects = new Map<string, StoredObject>()
  /** The number of a write serves as its etag. */
  #writeCount = 0

  async put(key: string, bytes: Uint8Array, expectedEtag?: string | null): Promise<string | null> {
    const currentEtag = this.objects.get(key)?.etag ?? null
    if (expectedEtag !== undefined && expectedEtag !== currentEtag) return null

    this.#writeCount++
    const etag = `${this.#writeCount}`
    this.objects.set(key, { bytes: Buffer.from(bytes), etag })
    return etag
  }

  async get(key: string, range?: ByteRange): Promise<StoredObject | null> {
    const stored = this.objects.get(key)
    if (stored === undefined) return null

    const endPosition = range === undefined ? undefined : range.position + range.length
    return { ...stored, bytes: Buffer.from(stored.bytes.subarray(range?.position, endPosition)) }
  }

  async list(folder: string): Promise<string[]> {
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(folder))
    // All keys below one subfolder are cut to the same name, which the set then holds once.
    const names = keys.map((key) => key.slice(folder.length).replace(/\/.*/, '/'))
    return [...new Set(names)]
  }

  async remove(key: string): Promise<void> {
    this.objects.delete(key)
  }

  close(): void {
    this.objects.clear()
  }
}
