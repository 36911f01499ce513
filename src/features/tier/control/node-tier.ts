// A broker's tiered storage outside its shards: the thread, the deletions, its other duties, and the report about all
// of it.
//
// Thread: control. The first call starts the tier's thread. Shards send from its file descriptors, which end with it.
// So it ends after them, and its death is fatal: another file could take the number of a descriptor that a response
// still refers to.

import { threadProgram } from '../../../base/lib/package-folder.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { tieredTopics } from '../../../cluster/metadata/protections.ts'
import type { ControlPlane } from '../../../server/broker/control/control-plane.ts'
import type { DataDirectories } from '../../../server/broker/directories/data-directories.ts'
import type { Service, ServingNode } from '../../../server/broker/service.ts'
import { ServiceThread } from '../../../server/broker/threads/service-thread.ts'
import type { ShardHandle } from '../../../server/broker/threads/shard-handle.ts'
import type { StrayDirectory } from '../../../storage/shard-storage/disk/stray-directories.ts'
import { defaultFolder, TIER_FOLDER } from '../config/topic-tiering.ts'
import { type CallTier, type RelayToTier, type TierReport, type TierTraffic, totalOf } from '../service/contract.ts'
import { findLostRun, lastCopyWarning } from '../service/last-copies.ts'
import type { ConnectTier } from '../service/tier-port.ts'
import type { TierHost, TierStart, TierThreadApi } from '../service/tier-worker.ts'
import type { TierShardCalls } from '../shard/feature.ts'
import { StoreDuties } from './store-duties.ts'
import { TierDeletions, type TierDeletionsOptions } from './tier-deletions.ts'

export interface NodeTierOptions extends Pick<TierDeletionsOptions, 'env' | 'settings' | 'log'> {
  readonly holds: SharedArrayBuffer
  readonly onFatal: (error: Error) => void
}

export class NodeTier implements Service {
  /** These three are null until `prepare`. */
  duties: StoreDuties | null = null
  deletions: TierDeletions | null = null
  #thread: ServiceThread<TierThreadApi, TierHost> | null = null
  readonly #options: NodeTierOptions

  constructor(options: NodeTierOptions) {
    this.#options = options
  }

  prepare({ image, deletedTopics }: ControlPlane, { firstPath: directory }: DataDirectories): Promise<void> {
    const { env, settings, log, holds, onFatal } = this.#options
    this.#thread = new ServiceThread<TierThreadApi, TierHost>({
      name: 'the tier',
      program: threadProgram('features/tier/service/tier-worker'),
      workerData: (): TierStart => ({ settings, cacheDirectory: directory, holds }),
      host: { onError: (message) => log.error(message) },
      onDeath: (error) => {
        this.#thread!.close()
        onFatal(error)
      },
    })
    const options = { env, settings, directory, image, log, relay: this.#relay }
    this.duties = new StoreDuties(options)
    this.deletions = new TierDeletions(options)
    return this.deletions.open(deletedTopics)
  }

  open({ directories, ownRoute }: ServingNode): void {
    this.duties!.open(directories.onlineIds[0]!, ownRoute)
  }

  close(): void {
    this.duties?.close()
  }

  async end(): Promise<void> {
    await Promise.all([this.deletions?.close(), this.#thread?.close()])
  }

  /** Resolves to null while the thread has not started. */
  async traffic(): Promise<TierTraffic | null> {
    return this.#thread?.running ? (this.#relay('traffic', []) as Promise<TierTraffic>) : null
  }

  /** Resolves to a warning if a stray's files, which begin at `from`, may have records that the tier has lost. */
  async lastCopyWarningOf(image: MetadataImage, stray: StrayDirectory, from: number): Promise<string | null> {
    const { topicId, partition } = stray
    const name = image.topics.byId(topicId)?.name
    if (name === undefined || !tieredTopics(image).includes(name)) return null
    const folder = image.configs.ofTopic(name)?.get(TIER_FOLDER)?.trim() || defaultFolder(name, topicId)
    const call = ((method, ...args) => this.#relay(method, args)) as CallTier
    const run = await findLostRun(call, { folder, partition, topicId }, { from, to: Number.POSITIVE_INFINITY })
    return run === undefined ? null : lastCopyWarning(run)
  }

  connect: ConnectTier = async (port) => this.#thread!.use().transferring(port).connect(port)

  #relay: RelayToTier = async (name, args) => this.#thread!.use().call.call(name, args)
}

/**
 * Resolves to null if the node has neither tiered topics nor a problem with its store. Without a store `tier` is null.
 */
export async function tierReport(
  tier: NodeTier | null,
  image: MetadataImage,
  shards: readonly ShardHandle[],
): Promise<TierReport | null> {
  const problems = [tier?.deletions?.problem ?? [], tier?.duties?.problems ?? []].flat()
  if (problems.length === 0 && tieredTopics(image).length === 0) return null
  if (tier === null) problems.push('there are tiered topics, but millrace.tier.url is not set')
  const ofShards = await Promise.all(shards.map((shard) => shard.feature<TierShardCalls>('tier').report()))
  return totalOf([...ofShards, { problem: problems[0] ?? null, failures: problems.length }])
}
