// gzip, by Node's own zlib.
//
// Members may be concatenated. Any other bytes after a member are ignored, as in Java, although Node's zlib rejects
// them.
import { gunzipSync, gzipSync, inflateRawSync } from 'node:zlib'
import { CorruptCompressionError, DecompressedTooLongError } from './errors.ts'

/** The size of an output chunk. A batch's records are a few of these. */
const CHUNK_BYTES = 128 << 10

const HEADER_BYTES = 10
const TRAILER_BYTES = 8
/** The fourth byte of a member says which optional fields its header has. */
const Flag = { Checksum: 0x02, Extra: 0x04, Name: 0x08, Comment: 0x10 } as const

export function gunzip(bytes: Uint8Array, bytesMax: number): Uint8Array {
  try {
    return inflate(bytes, bytesMax)
  } catch (error) {
    const end = error instanceof CorruptCompressionError ? endOfMember(bytes, bytesMax) : bytes.length
    if (end >= bytes.length) throw error
    const first = inflate(bytes.subarray(0, end), bytesMax)
    const isFollowed = bytes[end] === 0x1f && bytes[end + 1] === 0x8b
    return isFollowed ? Buffer.concat([first, gunzip(bytes.subarray(end), bytesMax - first.length)]) : first
  }
}

export function gzip(bytes: Uint8Array, level = -1): Uint8Array {
  return gzipSync(bytes, { level, chunkSize: CHUNK_BYTES })
}

function inflate(bytes: Uint8Array, bytesMax: number): Uint8Array {
  try {
    const output = gunzipSync(bytes, { maxOutputLength: Math.max(1, bytesMax), chunkSize: CHUNK_BYTES })
    if (output.length <= bytesMax) return output
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ERR_BUFFER_TOO_LARGE') {
      throw new CorruptCompressionError(`gzip: ${(cause as Error).message}`, { cause })
    }
  }
  throw new DecompressedTooLongError(bytesMax)
}

/** The end of the first member; the end of the bytes if it is corrupt. */
function endOfMember(bytes: Uint8Array, bytesMax: number): number {
  const flags = bytes[3] ?? 0
  let at = HEADER_BYTES
  if ((flags & Flag.Extra) !== 0) at += 2 + bytes[at]! + bytes[at + 1]! * 256
  for (const text of [Flag.Name, Flag.Comment]) if ((flags & text) !== 0) at = bytes.indexOf(0, at) + 1
  if ((flags & Flag.Checksum) !== 0) at += 2
  try {
    const options = { info: true, maxOutputLength: Math.max(1, bytesMax), chunkSize: CHUNK_BYTES }
    // With `info` it returns the engine, too, which has counted what it read.
    const { engine } = inflateRawSync(bytes.subarray(at), options) as unknown as { engine: { bytesWritten: number } }
    return at + engine.bytesWritten + TRAILER_BYTES
  } catch {
    return bytes.length
  }
}
