// Reads the files of `produce --file`. One that is too long is refused by its size, and a pipe as soon as it exceeds
// the limit.

import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { MIB } from '../../../base/lib/units.ts'
import { InputError } from '../terminal.ts'
import { beyond } from './admission.ts'

/** Every file is read before anything is produced, so all are in memory together. */
const FILES_BYTES_MAX = 256 * MIB

/** `valueBytesMax` is the topic's limit, or infinite if that does not decide by the file's size. */
export async function readFiles(paths: readonly string[], topic: string, valueBytesMax: number): Promise<Buffer[]> {
  const values: Buffer[] = []
  let bytesLeft = FILES_BYTES_MAX
  for (const path of paths) {
    const bytesMax = Math.min(valueBytesMax, bytesLeft)
    const value = await readUpTo(path, bytesMax)
    if (value === null && bytesMax === valueBytesMax)
      throw beyond(`${path}: more than ${valueBytesMax} bytes are too many`, topic, 'max.message.bytes')
    if (value === null) throw new InputError(`${path}: the files exceed ${FILES_BYTES_MAX / MIB} MiB`)
    bytesLeft -= value.length
    values.push(value)
  }
  return values
}

/** Resolves to null if the file is longer. */
async function readUpTo(path: string, bytesMax: number): Promise<Buffer | null> {
  try {
    if ((await stat(path)).size > bytesMax) return null
    const value = Buffer.concat(await createReadStream(path, { end: bytesMax }).toArray())
    return value.length > bytesMax ? null : value
  } catch (error) {
    throw new InputError(`${path} cannot be read: ${(error as NodeJS.ErrnoException).code}`)
  }
}
