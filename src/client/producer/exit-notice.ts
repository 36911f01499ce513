// Says on standard error how many records a process leaves behind when it exits without closing its log. No I/O but
// that is possible any more by then.
import { writeSync } from 'node:fs'
import { unstoredInWords } from '../log/errors.ts'
import type { Accumulator } from './accumulator.ts'

const watched = new Set<Accumulator>()

/** Returns the function that ends the watch. */
export function watchUntilClosed(accumulator: Accumulator): () => void {
  if (watched.size === 0) process.on('exit', report)
  watched.add(accumulator)
  return () => {
    if (watched.delete(accumulator) && watched.size === 0) process.off('exit', report)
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

function report(): void {
  let count = 0
  for (const { pendingCount, unreported } of watched) count += pendingCount + (unreported?.unstoredCount ?? 0)
  if (count > 0) writeNotice(`the process exits, and ${unstoredInWords(count)}: await close() or flush() first`)
}
