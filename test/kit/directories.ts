// Temporary directories.
import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

export function temporaryDirectory(name: string, parent = tmpdir()): string {
  return mkdtempSync(join(parent, `millrace-${name}-`))
}

/** It retries, since a process that was just killed may still create a file. */
export function removeDirectory(directory: string): Promise<void> {
  return rm(directory, { recursive: true, force: true, maxRetries: 5 })
}
