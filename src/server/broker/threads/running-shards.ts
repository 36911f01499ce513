// The shards that a broker has at this moment. It passes the metadata and the node's settings on to them, and gives
// `ShardScaler` the threads that it begins and ends.
//
// Thread: control.

import pLimit from 'p-limit'
import type { Env } from '../../../base/lib/env.ts'
import type { Notifications } from '../../../base/lib/thread-calls.ts'
import type { Native } from '../../../base/native/contract.ts'
import type { ImageCopy } from '../../../cluster/metadata/image.ts'
import type { PackedMetadata } from '../../../cluster/raft/packed-metadata.ts'
import { removeOldJournals } from '../../../storage/journal/files.ts'
import type { Placement, ShardSet } from '../../../storage/shard-storage/placement.ts'
import type { RoutesStart } from '../../../storage/shard-storage/routes.ts'
import type { ChangingShard } from '../../shard/changes/changing-shard.ts'
import type { SharedMemory } from '../../shard/shared-memory.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import type { ShardThreads } from '../scaling/shard-scaler.ts'
import type { AppliedMetadata } from './applied-metadata.ts'
import type { NodeTraffic } from './node-traffic.ts'
import { type ShardHandle, workerThread } from './shard-handle.ts'
import type { ShardLauncher } from './shard-launcher.ts'
import type { ShardApi } from './thread-apis.ts'

const IDLE_POLL_MS = 10

/** Each of these replaces what the last one of its kind has said. */
type Setting = 'renewCertificates' | 'withdrawKeys' | 'setLogLevel' | 'onBrokenLinks'

export interface RunningShardsOptions {
  readonly env: Env
  readonly native: Pick<Native, 'releaseMemory'>
  readonly shared: SharedMemory
  readonly directories: DataDirectories
  readonly launcher: ShardLauncher
  readonly applied: AppliedMetadata
  readonly traffic: NodeTraffic
  /** The shard has its first image, and serves nobody yet. */
  readonly onJoined: (shard: ShardHandle) => void
  readonly onEnded: (shardIndex: number) => void
  readonly onShards: (shards: ShardSet) => void
}

export class RunningShards implements ShardThreads {
  /** The shards that have joined and not parted, in the order of their numbers. A change makes a new array. */
  all: readonly ShardHandle[] = []
  enginePlacement: Placement | null = null
  readonly directories: number
  readonly onShards: ShardThreads['onShards']
  readonly sleep: ShardThreads['sleep']
  readonly #options: RunningShardsOptions
  /** Every shard whose thread runs. */
  readonly #threads = new Map<number, ShardHandle>()
  readonly #settings = new Map<Setting, (shard: ShardHandle) => void>()
  readonly #tasks = pLimit(1)
  /**
   * The metadata that is held back while the shards recover or change, because the set of logs must not change then.
   */
  #held: PackedMetadata[] | null = []
  #isTerminated = false

  constructor(options: RunningShardsOptions) {
    this.#options = options
    this.directories = options.directories.all.length
    this.onShards = options.onShards
    this.sleep = options.env.clock.sleep
  }

  at(index: number): ShardHandle {
    return this.#threads.get(index)!
  }

  shard(index: number): ChangingShard {
    return this.at(index).changes
  }

  /** Adds a shard of the node's start. */
  add(shard: ShardHandle): void {
    this.#threads.set(shard.index, shard)
    this.#list(shard, -1)
  }

  /** Tells every shard, and each one that begins later. */
  tell<Name extends Setting>(name: Name, ...args: Parameters<ShardApi[Name]>): void {
    const tell = ({ notify }: ShardHandle) => Reflect.apply(notify[name] as Notifications<ShardApi>[Name], notify, args)
    this.#settings.set(name, tell)
    for (const shard of this.all) tell(shard)
  }

  send(slice: PackedMetadata): void {
    if (this.#held !== null) this.#held.push(slice)
    else for (const shard of this.all) shard.notify.applyMetadata(slice)
  }

  /** Ends the holding back that begins with the start. */
  sendHeld(): void {
    const held = this.#held ?? []
    this.#held = null
    for (const slice of held) this.send(slice)
  }

  withoutMetadata<Result>(task: () => Promise<Result>): Promise<Result> {
    return this.#tasks(() => {
      this.#held = []
      return task().finally(() => this.sendHeld())
    })
  }

  async launch(index: number): Promise<void> {
    const { env, directories, launcher } = this.#options
    // An earlier shard of that number may have failed to remove its files.
    await removeOldJournals(env.disk, directories.ofShard(index).path, (shard) => shard === index)
    if (this.#isTerminated) throw new Error('the broker has ended')
    const shard = launcher.launchLate(workerThread(index), index)
    this.#threads.set(index, shard)
    try {
      await shard.unlessFailed(shard.call.openEmpty())
    } catch (error) {
      await shard.abandon()
      await this.#cleanUp(index)
      throw error
    }
  }

  async join(index: number, image: ImageCopy, start: RoutesStart): Promise<void> {
    const shard = this.at(index)
    shard.need()
    shard.notify.begin(image, start)
    this.#list(shard, image.offset)
    if (this.#options.directories.ofShard(index).failure !== null) shard.notify.loseDirectory()
    this.#options.onJoined(shard)
    await shard.open()
  }

  part(index: number): void {
    this.all = this.all.filter((shard) => shard.index !== index)
    this.#options.applied.remove(index)
  }

  async end(index: number): Promise<void> {
    const shard = this.at(index)
    while (!shard.isIdle) await this.sleep(IDLE_POLL_MS)
    this.#options.traffic.onShardEnded(await shard.retire())
    await this.#cleanUp(index)
    this.#options.onEnded(index)
  }

  /** Ends the threads at once, and finishes nothing. */
  async terminate(): Promise<void> {
    this.#isTerminated = true
    await Promise.all(Array.from(this.#threads.values(), (shard) => shard.terminate()))
  }

  #list(shard: ShardHandle, appliedOffset: number): void {
    this.all = [...this.all, shard].sort((a, b) => a.index - b.index)
    this.#options.applied.add(shard.index, appliedOffset)
    for (const tell of this.#settings.values()) tell(shard)
  }

  /**
   * The files that stay on a failed disk do no harm: the next start, or the next shard of that number, removes them.
   */
  async #cleanUp(index: number): Promise<void> {
    const { env, native, shared, directories } = this.#options
    const directory = directories.ofShard(index)
    const { bytes, lent } = shared.arenas[index]!
    this.#threads.delete(index)
    if (this.#isTerminated) return
    new Int32Array(lent).fill(0)
    native.releaseMemory(new Uint8Array(bytes))
    if (directory.failure !== null) return
    await removeOldJournals(env.disk, directory.path, (shard) => shard === index).catch((error) =>
      directories.lose(directory, error),
    )
  }
}
