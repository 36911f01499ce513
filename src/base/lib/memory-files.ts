// Checks in-memory file systems such as /dev/shm, of which a container has 64 MB by default.
import { statfsSync } from 'node:fs'
import { spaceIn } from './file-system-space.ts'

const TMPFS = 0x01021994
const RAMFS = 0x858458f6

/** Errors give this advice when such a file system is full. */
export const MORE_MEMORY_FILES =
  'a container gets more with --shm-size (in Compose shm_size, in Kubernetes an emptyDir with medium: Memory)'

/** Throws, with advice, if fewer bytes are free there. */
export function requireMemoryFiles(path: string, bytes: number): void {
  const { totalBytes, freeBytes } = spaceIn(statfsSync(path), path)
  if (freeBytes >= bytes) return
  const megabytes = (count: number) => `${Math.floor(count / 2 ** 20)} MB`
  throw new Error(
    `${path} has ${megabytes(totalBytes)}, of which ${megabytes(freeBytes)} are free, and a broker in memory needs ` +
      `${megabytes(bytes)}: ${MORE_MEMORY_FILES}`,
  )
}

/** Returns false also if the file system is unknown. */
export function isOnlyMemory(path: string): boolean {
  try {
    return [TMPFS, RAMFS].includes(statfsSync(path).type)
  } catch {
    return false
  }
}
