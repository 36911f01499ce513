// `millrace.relocation-queue` has the relocations that operators have asked for and that have not ended, so that a
// start resumes them. It is in the first log directory, and exists only while it names one. It is apart from the
// relocation notes because no record depends on it, so damage to it need not stop a start.
//
// Owner: the control thread.
import { checkedJson, parseCheckedJson } from '../../../base/lib/checked-json.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'
import { join } from '../../../base/lib/paths.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { NamedPartition } from '../../../storage/shard-storage/relocation/notes.ts'

const FILE = 'millrace.relocation-queue'
/** An operator may ask for all replicas of a large broker at once. */
const FILE_BYTES_MAX = 256 << 20

export interface StoredWish extends NamedPartition {
  /** The id of the log directory, because log.dirs may have another order at the next start. */
  readonly to: Uuid
}

export class StoredQueue {
  readonly #disk: Disk
  readonly #root: string
  readonly #path: string
  /** The text of the file; null if there is none. */
  #text: string | null = null
  #lastWrite: Promise<void> = Promise.resolve()
  #isWriteWaiting = false

  constructor(disk: Disk, firstRoot: string) {
    this.#disk = disk
    this.#root = firstRoot
    this.#path = join(firstRoot, FILE)
  }

  async read(log: Log): Promise<readonly StoredWish[]> {
    this.#text = await readSpareFile(this.#disk, this.#path, FILE_BYTES_MAX)
    const wishes = this.#text === null ? [] : parseCheckedJson<{ wishes: StoredWish[] }>(this.#text)?.wishes
    if (Array.isArray(wishes)) return wishes
    log.warn(`${this.#path} is damaged, so no move between log directories is resumed: ask for them again`)
    return []
  }

  /** Resolves when the wishes are durable. They are read when the write begins, so that many changes share one. */
  store(wishes: () => readonly StoredWish[]): Promise<void> {
    if (this.#isWriteWaiting) return this.#lastWrite
    this.#isWriteWaiting = true
    this.#lastWrite = this.#lastWrite.then(() => {
      this.#isWriteWaiting = false
      return this.#write(wishes())
    })
    return this.#lastWrite
  }

  /** Resolves when every `store` so far has. */
  whenStored(): Promise<void> {
    return this.#lastWrite
  }

  async #write(wishes: readonly StoredWish[]): Promise<void> {
    const text = wishes.length === 0 ? null : checkedJson({ wishes })
    if (text === this.#text) return
    if (text !== null) await replaceSmallFile(this.#disk, this.#path, text)
    else {
      await this.#disk.remove(this.#path)
      await this.#disk.syncDirectory(this.#root)
    }
    this.#text = text
  }
}
