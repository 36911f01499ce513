// Turns the counts of statfs(2) into bytes.
//
// A file system gives 0 for a count that it does not define, as ramfs does. And the counts are in units of f_frsize,
// for which most versions of Node have no field. That differs from f_bsize only if a FUSE daemon says so.
import { execFileSync } from 'node:child_process'
import { type FileSystemStatus, nodeFiles } from './file-calls.ts'

/** A file system without a size is reported as an empty one of this size. */
const UNLIMITED_BYTES = 2 ** 50
/** This includes virtiofs. */
const FUSE = 0x65735546

export interface Space {
  readonly totalBytes: number
  readonly usedBytes: number
  /** The blocks that are reserved for root are neither used nor free. */
  readonly freeBytes: number
}

const fuseUnits = new Map<string, number>()

export async function spaceOf(path: string, calls = nodeFiles): Promise<Space> {
  return spaceIn(await calls.statfs(path), path)
}

/** `counts` are those of the file system that has `path`. */
export function spaceIn({ type, bsize, frsize, blocks, bfree, bavail }: FileSystemStatus, path: string): Space {
  if (blocks === 0) return { totalBytes: UNLIMITED_BYTES, usedBytes: 0, freeBytes: UNLIMITED_BYTES }
  const unit = frsize || (type === FUSE ? fuseUnitOf(path) : 0) || bsize
  return { totalBytes: blocks * unit, usedBytes: (blocks - bfree) * unit, freeBytes: bavail * unit }
}

/** Asks stat(1), once for each path. Returns 0 if the machine lacks that program. */
function fuseUnitOf(path: string): number {
  if (!fuseUnits.has(path)) {
    try {
      fuseUnits.set(path, Number(execFileSync('stat', ['-f', '-c', '%S', '--', path], { stdio: 'pipe' })))
    } catch {
      fuseUnits.set(path, 0)
    }
  }
  return fuseUnits.get(path)!
}
