// Records which runs (stored ranges of batches) have a missing or corrupt object. A mark is a small object
// `.cluster/damaged/<run name>` with the error message. It lies in the store, so that a finding outlives the node that
// made it, and so that a follower or `millrace tier verify` can tell the partition's leader.
//
// Anybody who reads a run may mark it. Shards poll the marks, and the leader reports the damage, and uploads the run
// again if its disk still has the records.
//
// Any broker removes a mark when a full check finds the run intact, and the leader does when it drops the run. Commands
// only add marks. So a mark stays if a command or the topic's deletion removes its run, and then matches no manifest.
//
// Owner: the tier thread, which has one instance for all partitions, or a `millrace tier` command.

import { Damaged } from '../format/documents.ts'
import { CLUSTER_FOLDER, type Store } from '../stores/store.ts'
import { groupNameOf, type PartitionFolder } from './partition-folder.ts'

const MARKS_FOLDER = `${CLUSTER_FOLDER}damaged/`

export class DamageMarks {
  readonly #store: Store
  /**
   * The names of the marked runs, as of the last `list` and this instance's changes since. A run's name is unique
   * across partitions, so it needs no folder.
   */
  #markedNames = new Set<string>()

  constructor(store: Store) {
    this.#store = store
  }

  /** Reads the names of all marked runs from the store. This is how the instance learns of others' marks. */
  async list(): Promise<string[]> {
    this.#markedNames = new Set(await this.#store.list(MARKS_FOLDER))
    return [...this.#markedNames]
  }

  /** Answers from memory, without a request. */
  has(runName: string): boolean {
    return this.#markedNames.has(runName)
  }

  /** Marks the run that the damaged object belongs to. */
  async add({ key, message }: Damaged): Promise<void> {
    const runName = groupNameOf(key)
    if (!this.has(runName)) await this.#store.put(MARKS_FOLDER + runName, Buffer.from(message))
    this.#markedNames.add(runName)
  }

  /** Adds a mark that matches no run. Any new mark makes the replicas read their manifests, even idle ones. */
  async announceRepair(id: string): Promise<void> {
    await this.#store.put(`${MARKS_FOLDER}repair-${id}`, Buffer.from('a repair has given up records'))
  }

  /**
   * Like `add`, but only if a fresh manifest still lists the run. The leader may have dropped the run while the caller
   * was reading it, and its objects are then rightly missing.
   */
  async addIfListed(folder: PartitionFolder, damage: Damaged): Promise<void> {
    const runName = groupNameOf(damage.key)
    if (this.has(runName)) return

    await folder.readManifest()
    if (isListed(folder, runName)) await this.add(damage)
  }

  /**
   * Throws `error`, after marking its run if it is a `Damaged`. A failure to write the mark must not hide the error.
   */
  async markAndRethrow(folder: PartitionFolder, error: unknown): Promise<never> {
    if (error instanceof Damaged) await this.addIfListed(folder, error).catch(() => undefined)
    throw error
  }

  /** Removes the run's mark if this instance knows of one. */
  async remove(runName: string): Promise<void> {
    if (this.has(runName)) await this.#store.remove(MARKS_FOLDER + runName)
    this.#markedNames.delete(runName)
  }

  /** Removes the run's mark if the manifest that `folder` has seen last no longer lists the run. */
  async removeIfUnlisted(folder: PartitionFolder, runName: string): Promise<void> {
    if (!isListed(folder, runName)) await this.remove(runName)
  }
}

function isListed(folder: PartitionFolder, runName: string): boolean {
  return folder.lastSeen?.manifest.runs.some((run) => run.name === runName) ?? false
}
