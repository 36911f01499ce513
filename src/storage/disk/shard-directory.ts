// The log directory of a shard. With several directories each shard has one of them (storage/routes.ts). If it fails, the shard goes on
// without it; only the directory with the metadata log ends the broker.
//
// Owner: the shard.
import { DiskError } from '../../lib/env.ts'
import type { Uuid } from '../../model/uuid.ts'

export interface ShardDirectories {
  /** Of all of them, in the order of the shards; '' for one that could not be opened. */
  readonly ids: readonly Uuid[]
  /** How many shards have the same one as this, which counts too. */
  readonly shards: number
  /** The metadata log is there: if it fails, the broker ends. */
  readonly isNeeded: boolean
  /** It has failed before the shard began. */
  readonly isLost: boolean
}

export interface ShardDirectoryOptions {
  /** Undefined: there is one log directory. */
  directories: ShardDirectories | undefined
  /** Lets go of all that is there: once. */
  letGo: () => void
  /** It has failed here first: others may have it too. */
  onLost: (error: Error) => void
  /** The broker can't go on. */
  onFatal: (error: Error) => void
}

export class ShardDirectory {
  readonly #options: ShardDirectoryOptions
  isLost = false

  constructor(options: ShardDirectoryOptions) {
    this.#options = options
  }

  /** A file in the directory has failed. */
  onFailure(error: Error): void {
    if (!this.#mayGoOnAfter(error)) this.#options.onFatal(error)
    else {
      this.#options.onLost(error)
      this.lose()
    }
  }

  lose(): void {
    if (this.isLost) return
    this.isLost = true
    this.#options.letGo()
  }

  /** Work that needs it: undefined if it has failed, before or meanwhile. */
  async use<Result>(work: () => Promise<Result>): Promise<Result | undefined> {
    if (this.isLost) return undefined
    try {
      return await work()
    } catch (error) {
      if (this.isLost) return undefined
      if (!this.#mayGoOnAfter(error)) throw error
      this.onFailure(error as Error)
      return undefined
    }
  }

  #mayGoOnAfter(error: unknown): boolean {
    return error instanceof DiskError && this.#options.directories?.isNeeded === false
  }
}
