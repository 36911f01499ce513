// The cache outside git into which Apache Kafka, clients, other brokers and the last release are installed once.
import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import type { RunOptions } from './run.ts'

const INSTALL_TIMEOUT_SECONDS = 1500

export const CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'millrace')

/**
 * Returns the folder of this name, which should include a version, and fills it if it is missing. A stamp marks it as
 * complete: it cannot be filled aside and renamed, because virtual environments and build trees know their path.
 */
export function cached(name: string, fill: (folder: string) => void): string {
  const folder = join(CACHE, 'clients', name)
  const stamp = `${folder}.complete`
  if (existsSync(stamp)) return folder
  mkdirSync(dirname(folder), { recursive: true })
  // Another script may need the folder at the same time. The lock belongs to the file descriptor, and outlasts `flock`.
  const lock = openSync(`${folder}.lock`, 'w')
  try {
    execFileSync('flock', ['0'], { stdio: [lock] })
    if (existsSync(stamp)) return folder
    rmSync(folder, { recursive: true, force: true })
    mkdirSync(folder)
    fill(folder)
    writeFileSync(stamp, '')
    return folder
  } finally {
    closeSync(lock)
  }
}

/** Names what is built from these files. Clones of the repository share the cache, and their sources may differ. */
export function versionOf(files: readonly (string | URL)[]): string {
  const hash = createHash('sha256')
  for (const file of files) hash.update(readFileSync(file))
  return hash.digest('hex').slice(0, 12)
}

/** Runs one step of an installation and returns its stdout. Throws with its output if it fails. */
export function install(command: readonly string[], options: Pick<RunOptions, 'cwd' | 'env' | 'input'> = {}): string {
  const words = [`${INSTALL_TIMEOUT_SECONDS}`, 'nice', '-n', '10', ...command]
  const env = { ...process.env, ...options.env }
  const run = spawnSync('timeout', words, { ...options, env, encoding: 'utf8', maxBuffer: 2 ** 28 })
  if (run.status === 0) return run.stdout
  const output = `${run.stdout}${run.stderr}`.slice(-3000)
  throw new Error(`${command.join(' ')}: ${run.error?.message ?? `exit ${run.status}`}\n${output}`)
}
