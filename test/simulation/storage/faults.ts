// Faults of a running node's disk: it fails, is slow, or is full for a while.
import type { DiskOperation, FakeDisk } from '../../cluster/raft/fake-disk.ts'

const FIRST_OPERATION = 100
const OPERATIONS = 500
const FAILURES_MAX = 60
const SLOW_OPEN_TICKS_MAX = 12
const NEEDS_ROOM: readonly DiskOperation[] = ['open', 'write', 'rename']

/**
 * Fails one operation, or all from some moment on. After a single failure the next fsync does not report what was lost.
 */
export function breakDisk(disk: FakeDisk, random: () => number): void {
  const from = FIRST_OPERATION + (random() % OPERATIONS)
  const isSegmentsOnly = random() % 2 === 0
  const operations = [['write', 'fdatasync', 'fsync'], ['fdatasync'], ['write']][random() % 3]!
  const isLasting = random() % 2 === 0
  let hasStruck = false
  disk.fault = (operation, path) => {
    if (disk.operations < from || !operations.includes(operation) || (hasStruck && !isLasting)) return null
    if (isSegmentsOnly && !path.endsWith('.log')) return null
    hasStruck = true
    return 'EIO'
  }
}

/**
 * From some moment on, only the journal's files and its manifest have room, until a random number of operations have
 * failed.
 */
export function fillDisk(disk: FakeDisk, random: () => number): void {
  const from = FIRST_OPERATION + (random() % OPERATIONS)
  let left = 1 + (random() % FAILURES_MAX)
  disk.fault = (operation, path) => {
    if (disk.operations < from || !NEEDS_ROOM.includes(operation) || /\.(journal-\d+|manifest)$/.test(path)) return null
    if (left-- === 0) {
      disk.fault = null
      disk.bytesFree = Number.POSITIVE_INFINITY
      return null
    }
    disk.bytesFree = 0
    return 'ENOSPC'
  }
}

/** Some files take ticks to open, so that the tasks of a shard overtake each other. */
export function slowDisk(disk: FakeDisk, random: () => number): void {
  disk.slowOpen = async () => {
    const ticks = random() % 3 === 0 ? random() % SLOW_OPEN_TICKS_MAX : 0
    for (let i = 0; i < ticks; i++) await new Promise(setImmediate)
  }
}
