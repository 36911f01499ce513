// Tells the operator of a small file that a node has mended by itself, because the disk may be failing.
import type { Log } from './log.ts'

export function warnOfDamagedFile(log: Log, path: string): void {
  log.warn({ path }, 'a file was missing or damaged, and is made anew: no record is lost by that')
}
