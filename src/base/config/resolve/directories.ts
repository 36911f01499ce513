// Resolves log.dirs, or else log.dir, and metadata.log.dir to absolute paths.
//
// It touches the disk only for names beyond ASCII, to see which spelling exists.
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import type { Values } from '../definitions.ts'
import type { Report } from '../report.ts'

/** Quotation marks, `~` and `${…}` mean something to a shell; U+FFFD stands for what was typed in another encoding. */
const LIKELY_MISTAKE = /^["'~]|\$\{|\uFFFD/

export function resolveDirectories(values: Values, report: Report): string[] {
  const key = values['log.dirs'] === null ? 'log.dir' : 'log.dirs'
  const named = values[key] ?? []
  if (named.length === 0 || named.includes('')) report.problem(key, 'names no directory')
  const directories = named.map((name) => resolveDirectory(name, key, report))
  if (new Set(directories).size < directories.length) report.problem(key, 'names a directory twice')
  return directories
}

export function resolveMetadataDirectory(values: Values, report: Report): string | null {
  const name = values['metadata.log.dir']
  return name === null || name === '' ? null : resolveDirectory(name, 'metadata.log.dir', report)
}

function resolveDirectory(name: string, key: string, report: Report): string {
  const directory = resolve(name)
  if (LIKELY_MISTAKE.test(name)) report.warn(`${key} is taken as it is written: the data is in ${directory}`)
  return directoryInUse(directory, key, report)
}

/** Returns the directory of that name, or an existing one whose name has the same accents in another encoding. */
function directoryInUse(directory: string, key: string, report: Report): string {
  if (/^[\0-\x7f]*$/.test(directory) || existsSync(directory)) return directory
  const used = otherSpellings(directory).find((name) => existsSync(name))
  if (used === undefined) return directory
  report.warn(`${key} names ${directory}, but the data is in ${used}: rename that while no broker runs`)
  return used
}

function otherSpellings(name: string): string[] {
  // Apache Kafka reads every settings file as ISO-8859-1, and millrace once read each as UTF-8.
  const misread = [Buffer.from(name).toString('latin1')]
  if (/^[\0-\xff]*$/.test(name)) misread.push(Buffer.from(name, 'latin1').toString())
  // macOS stores accents as characters of their own.
  return [...misread, name.normalize('NFC'), name.normalize('NFD')]
}
