// Truncates keys, values and headers for people, as text if they are text and as hex otherwise. Pure.
import { isUtf8 } from 'node:buffer'
import type { ShownBytes } from '../base/model/shown-bytes.ts'

/** Text has tabs and line ends, and logs have escapes for their colours. */
const TEXT_CONTROLS: readonly number[] = [0x09, 0x0a, 0x0d, 0x1b]

/** Small numbers, lengths and magic bytes are valid UTF-8 too. */
function isBinary(byte: number): boolean {
  return byte < 0x20 && !TEXT_CONTROLS.includes(byte)
}

export function shownBytes(bytes: Uint8Array | null, bytesMax: number): ShownBytes | null {
  if (bytes === null) return null
  const whole = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  if (!isUtf8(whole) || whole.some(isBinary)) return { bytes: whole.length, hex: whole.toString('hex', 0, bytesMax) }
  let end = Math.min(whole.length, bytesMax)
  // The text must not end inside a character.
  while (end > 0 && end < whole.length && (whole[end]! & 0xc0) === 0x80) end--
  return { bytes: whole.length, text: whole.toString('utf8', 0, end) }
}
