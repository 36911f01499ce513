// The errors of decompressing untrusted bytes.

/** The bytes are not valid for the codec. */
export class CorruptCompressionError extends Error {
  override name = 'CorruptCompressionError'
}

/** The output exceeds the caller's limit. */
export class DecompressedTooLongError extends Error {
  override name = 'DecompressedTooLongError'

  constructor(bytesMax: number) {
    super(`more than ${bytesMax} bytes when decompressed`)
  }
}
