// Makes a file of a node fail with an errno, if the node was started with `environment`: see bad-inode.c.
import { execFileSync } from 'node:child_process'
import { closeSync, fstatSync, openSync, writeFileSync, writeSync } from 'node:fs'
import { constants } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Environment } from '../../kit/run.ts'

const BLOCK_BYTES = 4096

export class BadInode {
  readonly environment: Environment
  readonly #plan: number

  /** The library and the plan are written to `directory`. */
  constructor(directory: string) {
    const library = join(directory, 'bad-inode.so')
    const source = fileURLToPath(new URL('./bad-inode.c', import.meta.url))
    execFileSync('cc', ['-O2', '-shared', '-fPIC', '-o', library, source, '-ldl'])
    const plan = join(directory, 'bad-inode')
    writeFileSync(plan, new BigInt64Array(3))
    this.#plan = openSync(plan, 'r+')
    this.environment = { LD_PRELOAD: library, MILLRACE_BAD_INODE: plan }
  }

  /** Reads of the block at `position` fail, or without one every open and stat. Returns a function that ends it. */
  spoil(path: string, code: 'EIO' | 'EBADMSG', position?: number): () => void {
    // While the file is open, no other gets its inode.
    const file = openSync(path, 'r')
    this.#write([
      fstatSync(file).ino,
      constants.errno[code],
      position === undefined ? -1 : Math.floor(position / BLOCK_BYTES),
    ])
    return () => {
      this.#write([0, 0, 0])
      closeSync(file)
    }
  }

  #write(words: readonly number[]): void {
    writeSync(this.#plan, BigInt64Array.from(words, BigInt), 0, words.length * 8, 0)
  }
}
