// Makes reads of a file return what its disk has, for recovery.
//
// After a failed fsync Linux keeps the unwritten pages in its cache and marks them as clean. A later process would read
// them, fsync the file without an error, and rely on bytes that the next reboot takes away.
import type { DiskFile } from './env.ts'

/** Drops a file's clean pages from the page cache. */
export type EvictFile = (descriptor: number) => void

export async function settleFile(file: DiskFile, evictFile: EvictFile): Promise<void> {
  await file.sync()
  evictFile(file.descriptor)
}
