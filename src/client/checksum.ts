// The client's CRC-32C. It uses the processor's instruction where a prebuilt library exists, and tables elsewhere.

import type { Crc32c } from '../base/lib/crc32c.ts'
import { optionalLibrary } from '../base/lib/libraries.ts'
import { crc32c as byTables } from '../base/native/stand-in/crc32c.ts'

/** Below this length the call costs more than it saves. */
const LIBRARY_BYTES_MIN = 512

let byLibrary: Crc32c | undefined

export const crc32c: Crc32c = (bytes, offset, length, seed) => {
  if (length < LIBRARY_BYTES_MIN) return byTables(bytes, offset, length, seed)
  byLibrary ??= load()
  return byLibrary(bytes, offset, length, seed)
}

function load(): Crc32c {
  const library = optionalLibrary<typeof import('@node-rs/crc32')>('@node-rs/crc32')
  if (library === null) return byTables
  return (bytes, offset, length, seed) => library.crc32c(bytes.subarray(offset, offset + length), seed)
}
