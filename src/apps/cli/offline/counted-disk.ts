// A disk that counts the bytes read, for a progress line. A byte that is read twice counts once.
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { realDisk } from '../../../base/lib/real-env.ts'

export interface CountedDisk extends Disk {
  readBytes: number
}

export function countedDisk(): CountedDisk {
  /** The furthest position read in each file, by path. */
  const ends = new Map<string, number>()
  const disk: CountedDisk = {
    ...realDisk,
    readBytes: 0,
    async open(path, mode) {
      const file = await realDisk.open(path, mode)
      const read = file.read.bind(file)
      const counted: Pick<DiskFile, 'read'> = {
        async read(into, position) {
          const length = await read(into, position)
          const known = ends.get(path) ?? 0
          ends.set(path, Math.max(known, position + length))
          disk.readBytes += ends.get(path)! - known
          return length
        },
      }
      return Object.assign(file, counted)
    },
  }
  return disk
}

/** Sums up the sizes of files. A directory counts with all files below it. */
export async function bytesBelow(paths: readonly string[]): Promise<number> {
  let bytes = 0
  for (const path of paths) {
    const found = await stat(path)
    if (!found.isDirectory()) bytes += found.size
    else bytes += await bytesBelow((await readdir(path)).map((name) => join(path, name)))
  }
  return bytes
}
