// Decides how many shards the machine has room for at this moment, and says once what is short.
//
// Thread: control.

import { shardsWithin } from '../../../base/config/fit.ts'
import { diskReserveBytes } from '../../../base/config/limits.ts'
import type { Settings } from '../../../base/config/settings.ts'
import type { Disk } from '../../../base/lib/env.ts'
import type { Machine } from '../../../base/lib/machine.ts'
import type { Log } from '../../../base/observe/log.ts'

/** The journals and their reserve leave at least half of a disk's free space to the records. */
const DISK_SHARE_MAX = 1 / 2

export interface ShardRoomOptions {
  readonly settings: Settings
  readonly disk: Pick<Disk, 'freeBytes'>
  /** Returns the present limits, of which other processes may have used some. */
  readonly machine: () => Machine
  readonly log: Log
}

export interface Demand {
  /** The log directory, and the number of shards that it wants. */
  readonly path: string
  readonly count: number
  /** The number of journals that it has on its disk. */
  readonly journals: number
  /** The number of shards that the other directories have. */
  readonly elsewhere: number
}

export class ShardRoom {
  readonly #options: ShardRoomOptions
  /** The last thing that was logged for each directory. */
  readonly #logged = new Map<string, string>()

  constructor(options: ShardRoomOptions) {
    this.#options = options
  }

  /** Resolves to the number of shards that the directory may have, which is at least 1. */
  async fit({ path, count, journals, elsewhere }: Demand): Promise<number> {
    if (count === 1) return count
    const { settings, disk, machine, log } = this.#options
    const journalBytes = settings['millrace.journal.bytes']
    // The directory's first shard notices a disk that has failed.
    const freeBytes = (await disk.freeBytes(path).catch(() => 0)) + journals * journalBytes
    const limits = Object.entries(shardsWithin(machine(), settings['millrace.arena.bytes']))
      .map(([resource, shards]) => ({ resource, shards: shards - elsewhere }))
      .concat({
        resource: 'disk space',
        shards: (DISK_SHARE_MAX * freeBytes) / (journalBytes + diskReserveBytes(journalBytes, 1)),
      })
    const { resource, shards } = limits.reduce((least, each) => (each.shards < least.shards ? each : least))
    const allowed = Math.max(1, Math.floor(shards))
    if (allowed >= count) return count
    const text = `the limit on ${resource} allows this log directory only ${allowed} ${allowed === 1 ? 'shard' : 'shards'}`
    if (this.#logged.get(path) !== text) log.warn({ directory: path, wanted: count }, text)
    this.#logged.set(path, text)
    return allowed
  }
}
