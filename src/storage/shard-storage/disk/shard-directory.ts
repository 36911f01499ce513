// The log directory of a shard. With several directories each shard has one of them (storage/shard-storage/routes.ts).
// If it fails, the shard goes on without it; only the directory with the metadata log ends the broker.
//
// Owner: the shard.
import { DiskError } from '../../../base/lib/env.ts'
import type { Uuid } from '../../../base/model/uuid.ts'

export interface ShardDirectories {
  /** The ids of all log directories, in the order of the shards; '' for one that could not be opened. */
  readonly ids: readonly Uuid[]
  /** The number of shards that use this shard's directory, including this one. */
  readonly shards: number
  /** Whether the directory has the metadata log, so that its failure ends the broker. */
  readonly isNeeded: boolean
  /** Whether the directory failed before the shard started. */
  readonly isLost: boolean
  /** The partitions of this directory whose files the start has found in another one. */
  readonly displaced?: readonly Displaced[]
}

export interface Displaced {
  readonly topicId: Uuid
  readonly partition: number
  /** The index of the log directory that has its files, and their path. */
  readonly foundIn: number
  readonly path: string
}

export interface ShardDirectoryOptions {
  /** Undefined if there is only one log directory. */
  directories: ShardDirectories | undefined
  /** Releases everything in the directory. Called once. */
  release: () => void
  /** Called if this shard is the first to see the failure. Other shards may use the directory too. */
  onLost: (error: Error) => void
  /** Called if the broker cannot continue. */
  onFatal: (error: Error) => void
}

export class ShardDirectory {
  readonly #options: ShardDirectoryOptions
  readonly #onLost = new Set<() => void>()
  isLost = false

  constructor(options: ShardDirectoryOptions) {
    this.#options = options
  }

  /** Handles the failure of a file in the directory. */
  onFailure(error: Error): void {
    if (!this.#canContinueAfter(error)) this.#options.onFatal(error)
    else {
      this.#options.onLost(error)
      this.lose()
    }
  }

  lose(): void {
    if (this.isLost) return
    this.isLost = true
    this.#options.release()
    for (const each of this.#onLost) each()
  }

  /** Work that waits for a journal write or a checkpoint never ends once the directory has failed. */
  unlessLost<Result>(work: Promise<Result>, ifLost: Result): Promise<Result> {
    return new Promise((resolve, reject) => {
      const onLost = () => resolve(ifLost)
      if (this.isLost) onLost()
      this.#onLost.add(onLost)
      work.then(resolve, reject).finally(() => this.#onLost.delete(onLost))
    })
  }

  /** Runs work that needs the directory. Resolves to undefined if it has failed, before or meanwhile. */
  async use<Result>(work: () => Promise<Result>): Promise<Result | undefined> {
    if (this.isLost) return undefined
    try {
      return await work()
    } catch (error) {
      if (this.isLost) return undefined
      if (!this.#canContinueAfter(error)) throw error
      this.onFailure(error as Error)
      return undefined
    }
  }

  #canContinueAfter(error: unknown): boolean {
    return error instanceof DiskError && this.#options.directories?.isNeeded === false
  }
}
