// Zstandard: by Node's zlib, which has it from 22.15 on; before, by WebAssembly.
//
// Node's zlib accepts a truncated frame, and drops whatever follows the first frame. So the frames are checked first,
// and an input with several goes to WebAssembly.
import * as zlib from 'node:zlib'
import { CorruptCompressionError, DecompressedTooLongError } from './errors.ts'
import { decompressPlainZstd } from './plain/zstd.ts'
import { measureZstd } from './zstd-frames.ts'
import { compressByWasm, decompressByWasm, hasWasm } from './zstd-wasm.ts'

const LEVEL = 3
/** The size of an output chunk. */
const CHUNK_BYTES = 1 << 20

/** The type declarations of the oldest supported Node lack it. */
interface ZlibWithZstd {
  zstdCompressSync(bytes: Uint8Array, options: { params: Record<number, number> }): Uint8Array
  zstdDecompressSync(bytes: Uint8Array, options: { maxOutputLength: number; chunkSize: number }): Uint8Array
  constants: { ZSTD_c_compressionLevel: number }
}

const node = 'zstdDecompressSync' in zlib ? (zlib as unknown as ZlibWithZstd) : null

export function compressZstd(bytes: Uint8Array, level = LEVEL): Uint8Array {
  if (node === null) return compressByWasm(bytes, level)
  return node.zstdCompressSync(bytes, { params: { [node.constants.ZSTD_c_compressionLevel]: level } })
}

export function decompressZstd(bytes: Uint8Array, bytesMax: number): Uint8Array {
  const { frames, outputMax } = measureZstd(bytes)
  if (node === null || frames > 1) {
    return hasWasm() ? decompressByWasm(bytes, bytesMax, outputMax) : decompressPlainZstd(bytes, bytesMax)
  }
  try {
    const chunkSize = Math.max(64, Math.min(CHUNK_BYTES, outputMax))
    const output = node.zstdDecompressSync(bytes, { maxOutputLength: Math.max(1, bytesMax), chunkSize })
    if (output.length <= bytesMax) return output
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ERR_BUFFER_TOO_LARGE') {
      throw new CorruptCompressionError(`zstd: ${(cause as Error).message}`, { cause })
    }
  }
  throw new DecompressedTooLongError(bytesMax)
}
