// Keeps glibc from returning the memory of fetched records to the kernel after each response, and faulting it in again
// for the next.
//
// glibc trims its heap when twice the largest mapped block that was ever freed lies unused (mallopt(3),
// M_MMAP_THRESHOLD). A response and the copies of its records are more than twice the response, which can cost a
// consumer of large records a third of its speed.
import { freeIfAlone } from '../../base/lib/free-now.ts'

/**
 * This is three times the largest response. The block is never touched, and the process may keep twice as much unused.
 */
const BLOCK_BYTES = 12 << 20
/** Only a backlog brings a response of this size. */
const LARGE_RESPONSE_BYTES = 1 << 20

let hasSlack = false

export function keepHeapSlackFor(responseBytes: number): void {
  if (hasSlack || responseBytes < LARGE_RESPONSE_BYTES) return
  hasSlack = true
  freeIfAlone(Buffer.allocUnsafeSlow(BLOCK_BYTES), 0)
}
