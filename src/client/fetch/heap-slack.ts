// Keeps glibc from returning the memory of fetched records to the kernel after each Fetch response, only to fault it in
// again for the next one. The consumer's fetcher calls this for every response, on its own thread.
//
// glibc trims its heap when the unused memory at the top exceeds a threshold. That threshold is twice the largest
// mmapped block that the process has ever freed (mallopt(3), M_MMAP_THRESHOLD). Normally that block is a response. But
// a response and the copies of its records together take more than twice the response, so the heap is trimmed again and
// again. Consuming records of 1 KB then often ran at about 550,000 a second, and always at 830,000 without trimming.
//
// Allocating and freeing one larger block raises the threshold for the rest of the process. An environment variable can
// switch trimming off as well, but it has to be set before the process starts, which a library cannot do.
import { freeIfAlone } from '../../base/lib/free-now.ts'
import { MIB } from '../../base/lib/units.ts'

/**
 * This is three times the largest response that a consumer asks for (`RESPONSE_BYTES_MAX` in `consumer/fetcher.ts`).
 * The block is never written, so it takes no physical memory. Its price is that the process may from then on keep twice
 * as much unused memory.
 */
const BLOCK_BYTES = 12 * MIB
/**
 * Only a backlog brings a response of this size, so a consumer that keeps up with its topics never pays that price. The
 * value was chosen, not measured.
 */
const LARGE_RESPONSE_BYTES = MIB

let hasRaisedThreshold = false

/** Raises glibc's trim threshold at the first large response, and does nothing afterwards. */
export function keepHeapSlackFor(responseBytes: number): void {
  if (hasRaisedThreshold || responseBytes < LARGE_RESPONSE_BYTES) return

  hasRaisedThreshold = true
  freeIfAlone(Buffer.allocUnsafeSlow(BLOCK_BYTES), 0)
}
