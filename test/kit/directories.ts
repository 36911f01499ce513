// Temporary directories, and the paths in a directory.
import { mkdtempSync, readdirSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, sep } from 'node:path'

export function temporaryDirectory(name: string, parent = tmpdir()): string {
  return mkdtempSync(join(parent, `millrace-${name}-`))
}

/** It retries, since a process that was just killed may still create a file. */
export function removeDirectory(directory: string): Promise<void> {
  return rm(directory, { recursive: true, force: true, maxRetries: 5 })
}

/** Lists and patterns of paths are written with slashes, and Windows answers with backslashes. */
export function withSlashes(path: string): string {
  return path.replaceAll(sep, '/')
}

/** Returns the relative paths of all files and folders below the directory, with slashes. */
export function pathsBelow(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).map(withSlashes)
}
