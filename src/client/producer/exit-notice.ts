// Fails a process that exits while records have no result, and says on standard error how many. No other I/O is
// possible any more by then.
import { writeSync } from 'node:fs'
import { unstoredInWords } from '../log/errors.ts'
import type { Accumulator } from './accumulator.ts'

/** Each returns how many records an exit would leave behind. */
const watched = new Set<() => number>()

/** `otherCount` has the records that wait outside the accumulator. Returns the function that ends the watch. */
export function watchUntilClosed(accumulator: Accumulator, otherCount = () => 0): () => void {
  const count = () => accumulator.pendingCount + (accumulator.unreported?.unstoredCount ?? 0) + otherCount()
  if (watched.size === 0) process.on('exit', report)
  watched.add(count)
  return () => {
    if (watched.delete(count) && watched.size === 0) process.off('exit', report)
  }
}

/** Unlike `process.stderr`, this needs no help from the main thread, which may be blocked in its own exit. */
export function writeNotice(message: string): void {
  try {
    writeSync(2, `millrace: ${message}\n`)
  } catch {
    // Standard error is closed, or its pipe is full.
  }
}

/** A code by which the program tells of its own failure stays. */
function report(): void {
  let count = 0
  for (const countOf of watched) count += countOf()
  if (count === 0) return
  writeNotice(`the process exits, and ${unstoredInWords(count)}: await close() or flush() first`)
  if (!Number(process.exitCode)) process.exitCode = 1
}
