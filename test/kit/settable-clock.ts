// Gives a node a wall clock of its own, which a test can set while the node runs: see settable-clock.mjs.
import { renameSync, writeFileSync } from 'node:fs'
import type { BrokerOptions } from './broker-process.ts'

export class SettableClock {
  readonly launch: Required<Pick<BrokerOptions, 'nodeArguments' | 'environment'>>
  readonly #path: string

  /** The file at `path` has the clock's offset. */
  constructor(path: string) {
    this.#path = path
    this.launch = {
      nodeArguments: ['--import', new URL('./settable-clock.mjs', import.meta.url).href],
      environment: { CLOCK_FILE: path },
    }
    this.set(0)
  }

  set(aheadMs: number): void {
    writeFileSync(`${this.#path}.next`, `${aheadMs}`)
    renameSync(`${this.#path}.next`, this.#path)
  }
}
