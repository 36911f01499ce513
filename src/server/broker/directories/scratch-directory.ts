// A directory for the data of a test's broker or cluster, which is removed with it or when the process exits.
// Nothing in it is flushed: see base/lib/scratch-paths.ts.
//
// A killed process leaves its directories behind, and the next start removes them. So they are named after the process,
// and after its PID namespace, within which alone its id is unique.
import { existsSync, lstatSync, readdirSync, readlinkSync, rmSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, sep } from 'node:path'
import { diskReserveBytes } from '../../../base/config/limits.ts'
import type { Settings } from '../../../base/config/settings.ts'
import { requireMemoryFiles } from '../../../base/lib/memory-files.ts'
import { isLinux, isWindows } from '../../../base/lib/platform.ts'
import { SCRATCH_PREFIX } from '../../../base/lib/scratch-paths.ts'

/** Files in this tmpfs have file descriptors that sendfile accepts. */
const MEMORY_DIRECTORY = '/dev/shm'
const REMOVALS_MAX = 100

/** One listener removes them all at the exit, because Node warns about more than ten. */
const paths = new Set<string>()

export class ScratchDirectory {
  readonly path: string

  private constructor(path: string) {
    // Windows takes slashes too, and the broker's paths have no others.
    this.path = path.replaceAll(sep, '/')
    if (paths.size === 0) process.on('exit', removeAll)
    paths.add(this.path)
  }

  /** A system without /dev/shm has only its temporary directory. */
  static async make(inMemory: boolean): Promise<ScratchDirectory> {
    const parent = inMemory && isLinux && existsSync(MEMORY_DIRECTORY) ? MEMORY_DIRECTORY : tmpdir()
    const prefix = `${SCRATCH_PREFIX}${pidNamespace()}-`
    for (const name of readdirSync(parent)) {
      const [, owner] = new RegExp(`^${prefix}(\\d+)-`).exec(name) ?? []
      // Another user's directory cannot be removed, and stays.
      if (owner !== undefined && !isRunning(Number(owner)))
        await rm(join(parent, name), { recursive: true, force: true }).catch(() => undefined)
    }
    return new ScratchDirectory(await mkdtemp(join(parent, `${prefix}${process.pid}-`)))
  }

  /** Throws, with advice, if /dev/shm is too small for that many shards. */
  requireRoom(settings: Settings, shards: number): void {
    if (this.path.startsWith(MEMORY_DIRECTORY) && settings['log.dirs'].some((path) => path.startsWith(this.path)))
      requireMemoryFiles(MEMORY_DIRECTORY, diskReserveBytes(settings['millrace.journal.bytes'], shards))
  }

  async remove(): Promise<void> {
    await rm(this.path, { recursive: true, force: true, maxRetries: 3 })
    paths.delete(this.path)
    if (paths.size === 0) process.off('exit', removeAll)
  }
}

/** Threads of brokers that were not closed may still write, so the removal is retried while a directory exists. */
function removeAll(): void {
  for (const path of paths) {
    for (let attempt = 0; attempt < (isWindows ? 1 : REMOVALS_MAX) && existsSync(path); attempt++) {
      removeWhatCanGo(path)
    }
  }
}

/** Windows may refuse to remove an open file or its folder. The next start removes what is left. */
function removeWhatCanGo(path: string): void {
  try {
    rmSync(path, { recursive: true, force: true })
  } catch {
    for (const name of namesIn(path)) removeWhatCanGo(join(path, name))
  }
}

/** A link has none, so that nothing outside of the directory is removed. */
function namesIn(path: string): string[] {
  try {
    return lstatSync(path).isDirectory() ? readdirSync(path) : []
  } catch {
    return []
  }
}

function pidNamespace(): string {
  try {
    return /\d+/.exec(readlinkSync('/proc/self/ns/pid'))![0]
  } catch {
    return '0'
  }
}

function isRunning(processId: number): boolean {
  try {
    process.kill(processId, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}
