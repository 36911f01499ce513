// Reads a settings file: Java's .properties format, of bounded size, in the encodings that such files are saved in.
import { closeSync, openSync, readSync } from 'node:fs'
import { isWindows } from '../lib/platform.ts'
import { PropertiesError, parseProperties, requireEscapedPaths } from './properties.ts'
import { decodeSettings } from './settings-text.ts'
import type { Given } from './values.ts'

/** Settings are some kilobytes, with certificates among them some more. */
const FILE_BYTES_MAX = 1_048_576

export function readSettingsFile(file: string, problems: string[], warnings: string[]): Given[] {
  try {
    const { text, latinLines } = decodeSettings(readBytes(file))
    for (const line of latinLines) {
      warnings.push(`${file}:${line} is not UTF-8: it is read as ISO-8859-1, as Apache Kafka reads it`)
    }
    if (isWindows) requireEscapedPaths(text)
    const properties = parseProperties(text)
    if (properties.length === 0) warnings.push(`${file} has no settings: all have their defaults`)
    return properties.map(({ key, value, line }) => ({ key, text: value, source: `${file}:${line}` }))
  } catch (error) {
    const isOfLine = error instanceof PropertiesError
    const { message } = error as Error
    problems.push(isOfLine ? `${file}:${error.line}: ${message}` : `${file} cannot be read: ${message}`)
    return []
  }
}

/** Reads a file of bounded size. The size of a pipe or a device is not known before it is read. */
export function readBytes(file: string): Buffer {
  const descriptor = openSync(file, 'r')
  try {
    const bytes = Buffer.allocUnsafe(FILE_BYTES_MAX + 1)
    let length = 0
    let read = 0
    do {
      read = readSync(descriptor, bytes, length, bytes.length - length, null)
      length += read
    } while (read > 0 && length < bytes.length)
    if (length > FILE_BYTES_MAX) throw new Error(`it has more than ${FILE_BYTES_MAX} bytes`)
    return bytes.subarray(0, length)
  } finally {
    closeSync(descriptor)
  }
}
