// Connects the beginning and the end of shards to a broker: to its start, its settings and its shutdown.
//
// Thread: control.

import type { Settings } from '../../../base/config/settings.ts'
import type { Env } from '../../../base/lib/env.ts'
import { thisMachine } from '../../../base/lib/machine.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { TopicsImage } from '../../../cluster/metadata/topics.ts'
import { firstShards, type ShardSet, shardsIn } from '../../../storage/shard-storage/placement.ts'
import type { SharedMemory } from '../../shard/shared-memory.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import { chooseFirstShards } from './first-shards.ts'
import { type BalancedShard, ShardBalancer } from './shard-balancer.ts'
import { ShardRoom } from './shard-room.ts'
import { ShardScaler, type ShardThreads } from './shard-scaler.ts'
import { storeSpreadNote } from './spread-note.ts'

/** The deletions of this time share one round of `freeVacated`. */
const VACATED_MS = 5000

export interface NodeScalingOptions {
  readonly env: Env
  readonly settings: Settings
  readonly shared: SharedMemory
  readonly directories: DataDirectories
  readonly topics: TopicsImage
  readonly running: ShardThreads & { at(index: number): BalancedShard }
  readonly hasEngine: boolean
  readonly directTo: (shards: readonly number[]) => void
  readonly onFatal: (error: Error) => void
  readonly log: Log
}

export class NodeScaling {
  readonly firstShards: ShardSet
  readonly scaler: ShardScaler
  readonly #options: NodeScalingOptions
  readonly #room: ShardRoom
  #balancers: readonly ShardBalancer[] = []
  #shards: ShardSet
  /** Each of these follows the last of its kind. */
  #freeing: Promise<void> = Promise.resolve()
  #noting: Promise<void> = Promise.resolve()
  /** What the spread note says, or null before this run has stored it. */
  #isNotedSpread: boolean | null = null
  #isClosed = false

  static async choose(options: NodeScalingOptions): Promise<NodeScaling> {
    const { env, settings, shared } = options
    const room = new ShardRoom({ ...options, disk: env.disk, machine: thisMachine })
    // An operator who names a number of shards for several disks has laid the node out by hand.
    const isLaidOut = settings['log.dirs'].length > 1 && settings.given['millrace.shards'] !== undefined
    const isFixed = !mayScale(options)
    const limits = { room, shardsMax: shared.shards, startsAll: isLaidOut || isFixed, isFixed }
    const shards = await chooseFirstShards({ ...options, ...limits, disk: env.disk })
    return new NodeScaling(options, room, shards)
  }

  private constructor(options: NodeScalingOptions, room: ShardRoom, shards: ShardSet) {
    this.#options = options
    this.#room = room
    this.#shards = shards
    this.firstShards = shards
    this.scaler = new ShardScaler(options.running, shards)
    options.directTo(shards.staying)
  }

  /** The node serves clients. */
  open(): void {
    const { env, settings, shared, directories, running, log } = this.#options
    if (!mayScale(this.#options) || this.#isClosed) return
    this.#note()
    this.#balancers = directories.all.flatMap((each, directory) => {
      const countMax = shardsIn(firstShards(shared.shards).running, directory, directories.all.length).length
      const roomFor = async (count: number) => {
        const here = this.scaler.runningIn(directory).length
        const journals = here + this.scaler.sparesIn(directory).length
        const elsewhere = this.#shards.running.length - here
        return each.failure === null ? this.#room.fit({ path: each.path, count, journals, elsewhere }) : here
      }
      const parts = { clock: env.clock, scaler: this.scaler, shard: (index: number) => running.at(index), log }
      const lightMsMin = settings['millrace.shards.gather.ms']
      return countMax > 1 ? new ShardBalancer({ ...parts, directory, countMax, roomFor, lightMsMin }) : []
    })
  }

  /** Resolves when no shard is beginning or ending. None does afterwards. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all(this.#balancers.map((balancer) => balancer.close()))
    await this.#noting
  }

  onShards(shards: ShardSet): void {
    this.#shards = shards
    this.#options.directTo(shards.staying)
    this.#note()
  }

  /** A shutdown does not wait for this work, which has no effect on the next run. */
  onVacated(): void {
    const { env, onFatal } = this.#options
    this.#freeing = this.#freeing
      .then(() => env.clock.sleep(VACATED_MS))
      .then(() => (this.#isClosed ? undefined : this.scaler.freeVacated()))
      .catch(onFatal)
  }

  #note(): void {
    const { env, directories, log } = this.#options
    const isSpread = this.#shards.staying.length > directories.all.length
    if (isSpread === this.#isNotedSpread) return
    this.#isNotedSpread = isSpread
    this.#noting = this.#noting
      .then(() => storeSpreadNote(env.disk, directories.firstPath, isSpread))
      .catch((error) => log.warn({ err: error }, 'the next start will not know how the load is spread'))
  }
}

function mayScale({ settings, shared, directories, hasEngine }: NodeScalingOptions): boolean {
  return settings['millrace.shards.gather.ms'] >= 0 && shared.shards > directories.all.length && !hasEngine
}
