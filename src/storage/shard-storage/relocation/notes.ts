// `millrace.relocations` says which of a partition's two copies is the spare one, while the partition is relocated from
// one log directory to another. It is in the first log directory, without which no broker runs. So a start knows of a
// relocation even if either of its directories is offline. The file exists only while it has a note.
//
// Owner: the control thread. One change is in flight at a time.
import { assert } from '../../../base/lib/assert.ts'
import { checkedJson, parseCheckedJson } from '../../../base/lib/checked-json.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { readSmallFile, replaceSmallFile } from '../../../base/lib/files.ts'
import { join } from '../../../base/lib/paths.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { renamedDirectory } from '../disk/renamed-directories.ts'

const FILE = 'millrace.relocations'

export interface NamedPartition {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
}

export interface RelocationNote extends NamedPartition {
  /** These are directory ids. */
  readonly from: Uuid
  readonly to: Uuid
  /** Until the switch the copy in `to` is the spare one. From then on it is the partition, whatever metadata says. */
  readonly isSwitched: boolean
}

export function partitionPath(root: string, { topic, partition }: Omit<NamedPartition, 'topicId'>): string {
  return `${root}/${topic}-${partition}`
}

/** Returns Apache Kafka's name for a copy that is incomplete. */
export function futurePath(root: string, partition: NamedPartition): string {
  return renamedDirectory(partitionPath(root, partition), partition.topicId.replaceAll(/[-_]/g, ''), '-future')
}

export class RelocationNotes {
  readonly #disk: Disk
  readonly #root: string
  #all: readonly RelocationNote[]

  /** Rejects if the file is damaged, because a guess could serve the wrong copy. */
  static async read(disk: Disk, firstRoot: string): Promise<RelocationNotes> {
    const path = join(firstRoot, FILE)
    if (await disk.exists(`${path}.tmp`)) await disk.remove(`${path}.tmp`)
    const text = await readSmallFile(disk, path)
    const notes = text === null ? [] : parseCheckedJson<{ notes: RelocationNote[] }>(text)?.notes
    if (Array.isArray(notes)) return new RelocationNotes(disk, firstRoot, notes)
    throw new Error(
      `${path} is damaged. A partition was moving between two log directories, and only this file says which copy ` +
        'is right. If a partition is in two directories, move the copy with the older records out. Then remove the file',
    )
  }

  private constructor(disk: Disk, root: string, all: readonly RelocationNote[]) {
    this.#disk = disk
    this.#root = root
    this.#all = all
  }

  get all(): readonly RelocationNote[] {
    return this.#all
  }

  /** Adds a note, replaces one, or removes one. The change is durable when the promise resolves. */
  async replace(before: RelocationNote | null, after: RelocationNote | null): Promise<void> {
    assert(before === null || this.#all.includes(before), 'only a stored note is replaced')
    const notes = [...this.#all.filter((note) => note !== before), ...(after === null ? [] : [after])]
    const path = join(this.#root, FILE)
    if (notes.length > 0) await replaceSmallFile(this.#disk, path, checkedJson({ notes }))
    else {
      await this.#disk.remove(path)
      await this.#disk.syncDirectory(this.#root)
    }
    this.#all = notes
  }
}
