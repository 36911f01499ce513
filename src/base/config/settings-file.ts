// Reads a settings file: Java's .properties format in UTF-8, of bounded size.
import { closeSync, openSync, readSync } from 'node:fs'
import { isWindows } from '../lib/platform.ts'
import { LineError } from '../lib/utf8-text.ts'
import { decodeProperties, parseProperties, requireEscapedPaths } from './properties.ts'
import type { Given } from './values.ts'

/** Settings are some kilobytes, with certificates among them some more. */
const FILE_BYTES_MAX = 1_048_576

export function readSettingsFile(file: string, problems: string[], warnings: string[]): Given[] {
  try {
    const text = decodeProperties(readBytes(file))
    if (isWindows) requireEscapedPaths(text)
    const properties = parseProperties(text)
    if (properties.length === 0) warnings.push(`${file} has no settings: all have their defaults`)
    return properties.map(({ key, value, line }) => ({ key, text: value, source: `${file}:${line}` }))
  } catch (error) {
    problems.push(whyUnreadable(file, error))
    return []
  }
}

export function whyUnreadable(file: string, error: unknown): string {
  if (error instanceof LineError) return `${file}:${error.line}: ${error.problem}`
  return `${file} cannot be read: ${(error as Error).message}`
}

/** Reads a file of bounded size. The size of a pipe or a device is not known before it is read. */
export function readBytes(file: string, bytesMax = FILE_BYTES_MAX): Buffer {
  const descriptor = openSync(file, 'r')
  try {
    const bytes = Buffer.allocUnsafe(bytesMax + 1)
    let length = 0
    let read = 0
    do {
      read = readSync(descriptor, bytes, length, bytes.length - length, null)
      length += read
    } while (read > 0 && length < bytes.length)
    if (length > bytesMax) throw new Error(`it has more than ${bytesMax} bytes`)
    return bytes.subarray(0, length)
  } finally {
    closeSync(descriptor)
  }
}
