// Resolves log.dirs, or else log.dir, and metadata.log.dir to absolute paths.
//
// It touches the disk only for names beyond ASCII, so that no node begins empty beside its data.
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { CORDONED, validateCordoned } from '../cordoned-directories.ts'
import type { Values } from '../definitions.ts'
import type { Report } from '../report.ts'

/** Quotation marks, `~` and `${…}` mean something to a shell; U+FFFD stands for what was typed in another encoding. */
const LIKELY_MISTAKE = /^["'~]|\$\{|\uFFFD/

export function resolveDirectories(values: Values, report: Report): string[] {
  const key = values['log.dirs'] === null ? 'log.dir' : 'log.dirs'
  const named = values[key] ?? []
  for (const each of ['log.dirs', 'log.dir'] as const)
    if (values[each]?.length === 0) report.problem(each, 'names no directory')
  const directories = named.map((name) => resolveDirectory(name, key, report))
  if (new Set(directories).size < directories.length) report.problem(key, 'names a directory twice')
  const isBroker = values['process.roles'].includes('broker')
  const problem = isBroker ? validateCordoned(values[CORDONED].join(), { 'log.dirs': directories }) : null
  if (problem !== null) report.problem(CORDONED, problem)
  return directories
}

export function resolveMetadataDirectory(values: Values, report: Report): string | null {
  const name = values['metadata.log.dir']
  return name === null || name === '' ? null : resolveDirectory(name, 'metadata.log.dir', report)
}

function resolveDirectory(name: string, key: keyof Values, report: Report): string {
  const directory = resolve(name)
  if (LIKELY_MISTAKE.test(name)) report.warn(`${key} is taken as it is written: the data is in ${directory}`)
  const used = /[^\0-\x7f]/.test(directory) ? dataBeside(directory) : undefined
  if (used !== undefined) {
    const step = `while no broker runs, rename that to ${directory}`
    report.problem(key, `has no data, but ${used} exists, whose name differs only in its encoding: ${step}`)
  }
  return directory
}

/** Returns the directory that holds the data under a misread or differently composed form of the same name. */
function dataBeside(directory: string): string | undefined {
  const spellings = [
    // Apache Kafka reads every settings file as ISO-8859-1. Data may also stem from ISO-8859-1 that was read as UTF-8.
    Buffer.from(directory).toString('latin1'),
    ...(/^[\0-\xff]*$/.test(directory) ? [Buffer.from(directory, 'latin1').toString()] : []),
    // macOS stores accents as characters of their own.
    directory.normalize('NFC'),
    directory.normalize('NFD'),
  ]
  const isOnlyIn = (other: string, name: string) => existsSync(join(other, name)) && !existsSync(join(directory, name))
  // Somebody may have made the directory, without moving the data into it.
  return spellings.find((other) => isOnlyIn(other, '.') || isOnlyIn(other, 'meta.properties'))
}
