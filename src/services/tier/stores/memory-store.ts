// A store in memory, for a broker in a test and for the simulator.
import type { Range, Store, StoredObject } from './store.ts'

export class MemoryStore implements Store {
  readonly objects = new Map<string, StoredObject>()
  #writes = 0

  async put(key: string, bytes: Uint8Array, expected?: string | null): Promise<string | null> {
    if (expected !== undefined && expected !== (this.objects.get(key)?.etag ?? null)) return null
    const etag = `${++this.#writes}`
    this.objects.set(key, { bytes: Buffer.from(bytes), etag })
    return etag
  }

  async get(key: string, range?: Range): Promise<StoredObject | null> {
    const found = this.objects.get(key)
    if (found === undefined) return null
    return {
      ...found,
      bytes: Buffer.from(found.bytes.subarray(range?.position, range && range.position + range.length)),
    }
  }

  async list(folder: string): Promise<string[]> {
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(folder))
    return [...new Set(keys.map((key) => key.slice(folder.length).replace(/\/.*/, '/')))]
  }

  async remove(key: string): Promise<void> {
    this.objects.delete(key)
  }

  close(): void {
    this.objects.clear()
  }
}
