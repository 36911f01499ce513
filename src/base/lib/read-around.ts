// Reads a file past its bad blocks, so that one EIO costs only what those blocks had. The caller validates the bytes.
import type { DiskFile } from './env.ts'
import { isUnreadable } from './unreadable.ts'

/** After EIO the file is read again in blocks of the usual file system. */
const BLOCK_BYTES = 4096
/** This stands in for an unreadable byte. Zeros would be right too often. */
const UNREADABLE = 0xa5

export type Readable = Pick<DiskFile, 'read'>

/** Reads like `DiskFile.read`, but fills the unreadable blocks with bytes that no checksum accepts. */
export async function readAround(file: Readable, into: Uint8Array, position: number): Promise<number> {
  const whole = await tryToRead(file, into, position)
  if (whole !== null) return whole

  let filled = 0
  while (filled < into.length) {
    const block = into.subarray(filled, filled + BLOCK_BYTES - ((position + filled) % BLOCK_BYTES))
    const read = await tryToRead(file, block, position + filled)
    if (read === null) block.fill(UNREADABLE)
    else if (read < block.length) return filled + read
    filled += block.length
  }
  return filled
}

async function tryToRead(file: Readable, into: Uint8Array, position: number): Promise<number | null> {
  try {
    return await file.read(into, position)
  } catch (error) {
    if (isUnreadable(error)) return null
    throw error
  }
}
