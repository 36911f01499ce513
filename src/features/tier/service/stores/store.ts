// Defines `Store`, the few operations that tiered storage needs from an object store. The brokers and the
// `millrace tier` commands reach a bucket or a directory only through this interface.
//
// It is implemented by s3-store.ts, directory-store.ts and memory-store.ts, and open-store.ts chooses among them. This
// file has only types and constants.
//
// A key is relative to the prefix in `millrace.tier.url`, and has `/` between its parts. A "folder" is a key prefix
// that ends with `/`.
import type { DiskFile } from '../../../../base/lib/env.ts'

/**
 * A read without a range fails for an object above this size, so that a foreign or damaged object cannot exhaust the
 * memory. The value was chosen to lie far above the 16 MiB that an object with records normally has.
 */
export const OBJECT_BYTES_MAX = 256 << 20

/** This folder holds the objects that belong to no topic, such as heartbeats and saved states. */
export const CLUSTER_FOLDER = '.cluster/'

export interface StoredObject {
  readonly bytes: Buffer
  /** The etag changes whenever the content does. A read of a range may leave it empty. */
  readonly etag: string
}

export interface ByteRange {
  readonly position: number
  readonly length: number
}

/**
 * A call that rejects may have taken effect, or may still do so later, because a timeout says nothing about what the
 * store did. Callers must be correct in either case.
 */
export interface Store {
  /**
   * Whether a conditional write sends its etag in quotes. Some S3 gateways return an etag in quotes, but accept it only
   * without them. probe.ts finds that out, and changes this flag. A store that has no such choice leaves it undefined.
   */
  quotesEtags?: boolean

  /**
   * Writes a whole object atomically. `expectedEtag` makes the write conditional: with a string the object must have
   * that etag, and with null it must not exist yet.
   *
   * Resolves to the new etag, or to null if the condition does not hold. After an unconditional write the etag may be
   * empty.
   */
  put(key: string, bytes: Uint8Array, expectedEtag?: string | null): Promise<string | null>

  /**
   * Resolves to null if there is no such object. The result is shorter than `range` if the object ends earlier. The
   * caller owns the bytes, and may free them.
   */
  get(key: string, range?: ByteRange): Promise<StoredObject | null>

  /**
   * Resolves to the names of the objects and subfolders directly in `folder`. The name of a subfolder ends with `/`.
   * `folder` ends with `/` too, or is empty for the root.
   */
  list(folder: string): Promise<string[]>

  /** Removes an object, and also succeeds if it is already missing. */
  remove(key: string): Promise<void>

  /**
   * Opens the object if it is a file on a local disk, and otherwise resolves to null. Shards can send from such a file
   * directly, so the chunk cache needs no copy of it.
   */
  openLocal?(key: string): Promise<DiskFile | null>

  close(): void
}
