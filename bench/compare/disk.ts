// The block devices under data directories: the bytes that they move, and what a bare loop gets from them.
import { existsSync, readFileSync, statSync } from 'node:fs'
import { buildLoad } from '../../scripts/build-load.mjs'
import { runToEnd } from '../../test/kit/run.ts'
import { syncFileSystem } from './machine.ts'
import type { Values } from './pairs.ts'
import { sum } from './processes.ts'
import { more } from './values.ts'

/** The kernel counts in this unit, whatever the device's sectors are. */
const SECTOR_BYTES = 512
const BLOCK_BYTES = 4096

export const LOOPS = {
  appended: more('bare loop, once, appended', 'MB/s'),
  preallocated: more('bare loop, once, preallocated', 'MB/s'),
  twice: more('bare loop, twice', 'MB/s'),
}

/** Returns the device's folder in sysfs. It does not exist for tmpfs, overlayfs, btrfs and the like. */
export function deviceOf(directory: string): string {
  const { dev } = statSync(directory)
  return `/sys/dev/block/${(dev >>> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 12) & 0xfff00)}`
}

/** Returns the bytes of all processes since boot, or NaN if a directory has no device. */
export function deviceBytes(directories: string[]) {
  const paths = [...new Set(directories.map((each) => `${deviceOf(each)}/stat`))]
  const counters = paths.map((path) => (existsSync(path) ? readFileSync(path, 'latin1').trim().split(/ +/) : []))
  const bytesAt = (index: number) => sum(counters, (fields) => Number(fields[index]) * SECTOR_BYTES)
  return { read: bytesAt(2), written: bytesAt(6) }
}

/**
 * Resolves to the MB/s of each loop, in all directories at once. A file gets whole blocks, so few bytes reach fewer
 * files.
 */
export async function bareLoops(directories: string[], partitions: number, bytesInFlight: number, isSmall: boolean) {
  const blocks = Math.ceil(bytesInFlight / directories.length / BLOCK_BYTES)
  const files = Math.min(Math.ceil(partitions / directories.length), blocks)
  const sizes = [files, Math.round(blocks / files), isSmall ? 50 : 1500].map(String)
  const values: Values = {}
  for (const way of Object.keys(LOOPS)) {
    for (const directory of directories) syncFileSystem(directory)
    const loop = async (directory: string) =>
      JSON.parse(await runToEnd([buildLoad().writeLoop, way, directory, ...sizes]))
    const loops: { bytes: number; seconds: number }[] = await Promise.all(directories.map(loop))
    values[way] = sum(loops, ({ bytes, seconds }) => bytes / 1e6 / seconds)
  }
  return values
}
