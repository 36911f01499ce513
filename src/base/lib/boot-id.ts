// Reads the boot id, which tells one boot of the machine from another.
import { readFileSync } from 'node:fs'

const PATH = '/proc/sys/kernel/random/boot_id'

let known: string | null = null

/** Returns the running kernel's boot id, or '' if it has none. The id does not change while the process runs. */
export function bootId(): string {
  known ??= read()
  return known
}

function read(): string {
  try {
    return readFileSync(PATH, 'utf8').trim()
  } catch {
    return ''
  }
}
