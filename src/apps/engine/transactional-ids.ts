// The transactional ids that the engine's own program uses, in a file of its directory.
//
// A coordinator does not store whose transaction it has, and a client of the listeners may still commit its own after a
// restart. So only this file tells the next run which open transactions have died with the engine.
//
// Invariant: an id is in the file before its transaction sends a record, unless the program has had a notice. Without
// the file nothing is lost: the transaction ends by its timeout.
import pLimit from 'p-limit'
import type { Disk } from '../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../base/lib/files.ts'
import type { Notify } from '../../client/routing/retries.ts'

const FILE_NAME = '.engine-transactional-ids'
const CONSEQUENCE = 'so a transaction that a crash leaves open ends only by its timeout'

export class TransactionalIds {
  readonly #disk: Disk
  readonly #path: string
  readonly #notify: Notify
  /** The ids of this run. */
  readonly #own = new Set<string>()
  readonly #writes = pLimit(1)
  #earlier: readonly string[] = []

  constructor(disk: Disk, dir: string, notify: Notify) {
    this.#disk = disk
    this.#path = `${dir}/${FILE_NAME}`
    this.#notify = notify
  }

  /** The ids of earlier runs that this one has not used. Their transactions may be open. */
  get abandoned(): string[] {
    return this.#earlier.filter((id) => !this.#own.has(id))
  }

  async load(): Promise<void> {
    try {
      const ids: unknown = JSON.parse((await readSpareFile(this.#disk, this.#path)) ?? '[]')
      if (!Array.isArray(ids) || ids.some((id) => typeof id !== 'string')) throw new Error('it is no list of ids')
      this.#earlier = ids
    } catch (error) {
      this.#notify(`${this.#path} cannot be read, ${CONSEQUENCE}: ${(error as Error).message}`)
      await this.#write()
    }
  }

  /** Resolves when the file has the id. The transactions of one id run one at a time, and so do these calls. */
  async add(id: string): Promise<void> {
    if (this.#own.has(id)) return
    this.#own.add(id)
    await this.#write()
  }

  /** No transaction of an earlier run is open any more, so another client may take their ids. */
  async forgetEarlier(): Promise<void> {
    this.#earlier = []
    await this.#write()
  }

  #write(): Promise<void> {
    return this.#writes(async () => {
      const text = JSON.stringify([...this.abandoned, ...this.#own])
      await replaceSmallFile(this.#disk, this.#path, text).catch((error) =>
        this.#notify(`${this.#path} cannot be written, ${CONSEQUENCE}: ${error.message}`),
      )
    })
  }
}
