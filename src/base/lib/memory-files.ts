// Checks in-memory file systems such as /dev/shm, of which a container has 64 MB by default.
import { statfsSync } from 'node:fs'

const TMPFS = 0x01021994
const RAMFS = 0x858458f6

/** Errors give this advice when such a file system is full. */
export const MORE_MEMORY_FILES =
  'a container gets more with --shm-size (in Compose shm_size, in Kubernetes an emptyDir with medium: Memory)'

/** Throws, with advice, if fewer bytes are free there. */
export function requireMemoryFiles(path: string, bytes: number): void {
  const { bsize, blocks, bavail } = statfsSync(path)
  if (bavail * bsize >= bytes) return
  const megabytes = (count: number) => `${Math.floor(count / 2 ** 20)} MB`
  throw new Error(
    `${path} has ${megabytes(blocks * bsize)}, of which ${megabytes(bavail * bsize)} are free, and a broker in memory needs ` +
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
