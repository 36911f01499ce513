// Writes keys and values as text, and reads them back.

import { bufferOf } from '../../../base/lib/buffer-of.ts'
import { base64Bytes, hexBytes } from '../../../base/lib/encoded-bytes.ts'
import { InputError } from '../terminal.ts'

export const ENCODINGS = ['hex', 'base64'] as const
export type Encoding = (typeof ENCODINGS)[number]

export function encoded(bytes: Uint8Array, encoding: Encoding): string {
  return bufferOf(bytes).toString(encoding)
}

/** Blanks around the text are ignored, and base64 may have either alphabet. */
export function decoded(text: Buffer, encoding: Encoding | undefined): Buffer {
  if (encoding === undefined) return text
  const trimmed = text.toString('latin1').trim()
  const alphabet = /[-_]/.test(trimmed) ? 'base64url' : 'base64'
  const bytes = encoding === 'hex' ? hexBytes(trimmed) : base64Bytes(trimmed, { alphabet })
  if (bytes !== null) return bytes
  throw new InputError(
    encoding === 'hex' ? 'it is not hex' : 'it is not base64 in one alphabet, with right padding or none',
  )
}
