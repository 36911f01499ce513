// Decodes the bytes of a settings file, in whichever encoding it was saved.
//
// Pure. Editors save UTF-8, some with a byte order mark. Java reads ISO-8859-1. Windows PowerShell writes UTF-16.
import { isUtf8 } from 'node:buffer'
import { PropertiesError } from './properties.ts'

export interface SettingsText {
  readonly text: string
  /** The lines that are read as ISO-8859-1 because they are not UTF-8, counted from 1. Comments are left out. */
  readonly latinLines: readonly number[]
}

/** Throws a `PropertiesError` that names the line whose encoding cannot be told. */
export function decodeSettings(bytes: Buffer): SettingsText {
  const { text, latinLines } = decodeUtf16(bytes) ?? decodeLines(bytes)
  const zeroAt = text.indexOf('\0')
  if (zeroAt >= 0) {
    const line = text.slice(0, zeroAt).split(/\r\n|\r|\n/).length
    throw new PropertiesError(line, 'has zero bytes, as in UTF-32 or where a part is UTF-16: save the file as UTF-8')
  }
  // If files were concatenated, a byte order mark precedes a later line.
  return { text: text.replace(/^\uFEFF/gm, ''), latinLines }
}

/**
 * Returns null if the bytes are not UTF-16. Without a byte order mark the first character tells, since a settings file
 * begins with ASCII.
 */
function decodeUtf16(bytes: Buffer): SettingsText | null {
  if (bytes.length < 2) return null
  const [first, second] = bytes
  const isLittleEndian = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0)
  const isBigEndian = (first === 0xfe && second === 0xff) || (first === 0 && second !== 0)
  if (!isLittleEndian && !isBigEndian) return null
  const whole = bytes.subarray(0, bytes.length & ~1)
  const text = (isLittleEndian ? whole : Buffer.from(whole).swap16()).toString('utf16le')
  return { text, latinLines: [] }
}

/**
 * Each line is decoded by itself, since a file that several editors wrote may have comments in one encoding and values
 * in another.
 */
function decodeLines(bytes: Buffer): SettingsText {
  if (isUtf8(bytes)) return { text: bytes.toString(), latinLines: [] }
  const latinLines: number[] = []
  const lines = bytes
    .toString('latin1')
    .split(/\r\n|\r|\n/)
    .map((line, index) => {
      const ofLine = Buffer.from(line, 'latin1')
      if (isUtf8(ofLine)) return ofLine.toString()
      if (/^[ \t\f]*[#!]/.test(line)) return line
      if (/[\x80-\x9f]/.test(line)) {
        const problem = 'is neither UTF-8 nor ISO-8859-1, perhaps Windows-1252: save the file as UTF-8'
        throw new PropertiesError(index + 1, problem)
      }
      latinLines.push(index + 1)
      return line
    })
  return { text: lines.join('\n'), latinLines }
}
