// `Store` is what tiered storage needs of an object store. Keys are relative to the store's prefix, and have `/`
// between their parts.
import type { DiskFile } from '../../../base/lib/env.ts'

export interface StoredObject {
  readonly bytes: Buffer
  /** It changes with the content. A read of a range may leave it empty. */
  readonly etag: string
}

export interface Range {
  readonly position: number
  readonly length: number
}

/** A call that rejects may have taken effect, or may still do so. */
export interface Store {
  /**
   * A store with a choice has this. Some gateways return an etag in quotes, and take it only without them: probe.ts
   * finds out.
   */
  quotesEtags?: boolean
  /**
   * With `expected` the object must have this etag, or must not exist if it is null. Resolves to the new etag, or to
   * null if that fails.
   */
  put(key: string, bytes: Uint8Array, expected?: string | null): Promise<string | null>
  /** Resolves to null if there is no such object. The caller owns the bytes. */
  get(key: string, range?: Range): Promise<StoredObject | null>
  /**
   * Resolves to the names directly in the folder, which is empty or ends with `/`. So do the names of its subfolders.
   */
  list(folder: string): Promise<string[]>
  /** An object that is missing counts as removed. */
  remove(key: string): Promise<void>
  /** Opens the object if it is a file on a local disk, which then needs no copy in the cache. */
  openLocal?(key: string): Promise<DiskFile | null>
  close(): void
}

/** It bounds a read without a range. */
export const OBJECT_BYTES_MAX = 256 << 20

/** This folder has all that belongs to no topic. */
export const CLUSTER_FOLDER = '.cluster/'
