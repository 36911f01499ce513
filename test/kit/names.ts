// Resolves host names for processes that are started with `environment`, by preloading names.c.
import { execFileSync } from 'node:child_process'
import { mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Environment } from './run.ts'

export class Names {
  readonly environment: Environment
  readonly #folder: string

  constructor(directory: string) {
    this.#folder = join(directory, 'names')
    mkdirSync(this.#folder)
    const library = join(directory, 'names.so')
    const source = fileURLToPath(new URL('./names.c', import.meta.url))
    execFileSync('cc', ['-shared', '-fPIC', '-o', library, source, '-ldl'])
    this.environment = { LD_PRELOAD: library, MILLRACE_NAMES: this.#folder }
  }

  /**
   * `address` is an IP address, 'silent' for a name server that never responds, or null for a name that does not exist.
   */
  set(name: string, address: string | null): void {
    if (address === null) rmSync(join(this.#folder, name), { force: true })
    else writeFileSync(join(this.#folder, name), address)
  }

  /** Counts the look-ups of a silent name that the process has in flight. */
  inFlight(name: string, pid: number): number {
    return statSync(join(this.#folder, `${name}.${pid}`), { throwIfNoEntry: false })?.size ?? 0
  }
}
