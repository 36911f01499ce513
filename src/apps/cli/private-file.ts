// Opens a file that gets secrets.
import { fchmodSync, fstatSync, openSync } from 'node:fs'
import { InputError } from './terminal.ts'

/** Only its owner can read the file afterwards, also if it has existed with other permissions. */
export function openPrivately(path: string, flags: 'a' | 'w'): number {
  try {
    const file = openSync(path, flags, 0o600)
    if (fstatSync(file).isFile()) fchmodSync(file, 0o600)
    return file
  } catch (error) {
    throw new InputError(`${path} cannot be written: ${(error as NodeJS.ErrnoException).code}`)
  }
}
