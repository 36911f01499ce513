// A broker's tiered storage outside its shards: the thread, the deletions, its other duties, and the report about all
// of it.
//
// Thread: control. The first call starts the tier's thread. Shards send from its file descriptors, which end with it.
// So it ends after them, and its death is fatal: another file could take the number of a descriptor that a response
// still refers to.

import { threadProgram } from '../../../base/lib/package-folder.ts'
import { threadsShareDescriptors } from '../../../base/lib/platform.ts'
import { within } from '../../../base/lib/within.ts'
import type { Family } from '../../../base/observe/prometheus.ts'
import type { DescribeLogDirsRequest } from '../../../base/wire/generated/35-describe-log-dirs.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { PROBLEM_LENGTH_MAX } from '../../../server/api/35-describe-log-dirs.ts'
import type { TopicDeletion } from '../../../server/api/api-feature.ts'
import type { ControlContext } from '../../../server/api/define-api.ts'
import { atBroker } from '../../../server/api/private-calls.ts'
import type { ControlPlane } from '../../../server/broker/control/control-plane.ts'
import type { FeatureService, ServiceHost } from '../../../server/broker/control-feature.ts'
import type { DataDirectories } from '../../../server/broker/directories/data-directories.ts'
import type { ServingNode } from '../../../server/broker/service.ts'
import { ServiceThread } from '../../../server/broker/threads/service-thread.ts'
import type { ShardHandle } from '../../../server/broker/threads/shard-handle.ts'
import type { StrayDirectory } from '../../../storage/shard-storage/disk/stray-directories.ts'
import { defaultFolder, TIER_FOLDER, TIERED } from '../config/topic-tiering.ts'
import { tieredTopics } from '../metadata/tiered-topics.ts'
import { type CallTier, type RelayToTier, type TierReport, type TierTraffic, totalOf } from '../service/contract.ts'
import { findLostRun, lastCopyWarning } from '../service/last-copies.ts'
import type { TierHost, TierStart, TierThreadApi } from '../service/tier-worker.ts'
import type { TierControlCalls, TierShardCalls } from '../shard/feature.ts'
import { type FinalUpload, hasLastingStore, warnOfLacks } from '../shard/final-uploads.ts'
import { DELETION_UPLOAD_MS_MAX, isUploading, UPLOAD_REST, uploadBeforeDeletion } from './deletion-uploads.ts'
import { tierMetrics } from './metrics.ts'
import { StoreDuties } from './store-duties.ts'
import { TierDeletions } from './tier-deletions.ts'

/**
 * A stop uploads for this long if a partition has no other replica in sync. With the shards' last uploads, that stays
 * within the 30 s that Kubernetes gives a pod by default.
 */
const LAST_COPY_UPLOAD_MS_MAX = 15_000
/** Otherwise the next leader goes on with the uploads. It may be stopping too, so the node still makes a short try. */
const REPLICATED_UPLOAD_MS_MAX = 5000
/** A cluster that stops as a whole may no longer be able to describe itself. */
const STATE_SAVING_MS_MAX = 2000

const NO_TRAFFIC: TierTraffic = { uploaded: 0, downloaded: 0, cached: 0 }

export class NodeTier implements FeatureService {
  readonly calls: TierControlCalls = {
    connect: async (port) => {
      if (this.#thread === null) throw new Error('millrace.tier.url is not set')
      return this.#thread.use().transferring(port).connect(port)
    },
  }
  readonly brokerCalls = [
    atBroker(UPLOAD_REST, ({ topics, timeoutMs }) =>
      this.#uploadRest(topics, Math.min(timeoutMs, DELETION_UPLOAD_MS_MAX)),
    ),
  ]
  readonly #host: ServiceHost
  /** It is null until the node serves. */
  #node: ServingNode | null = null
  /** It is null until `prepare`. */
  #image: MetadataImage | null = null
  /** These three stay null on a broker without a store. */
  #duties: StoreDuties | null = null
  #deletions: TierDeletions | null = null
  #thread: ServiceThread<TierThreadApi, TierHost> | null = null
  #lacksStore = false

  constructor(host: ServiceHost) {
    this.#host = host
  }

  async prepare({ image, deletedTopics }: ControlPlane, { firstPath: directory }: DataDirectories): Promise<void> {
    const { env, settings, log, descriptorHolds: holds, onFatal, describeTravelling } = this.#host
    this.#image = image
    if (settings.tier === null) return this.#warnOfMissingStore(image)
    // The shards could not read what the tier's thread has fetched, after their own copy is gone.
    if (!threadsShareDescriptors) throw new Error('millrace.tier.url: tiered storage does not work on Deno. Use Node')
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
    const options = {
      env,
      time: this.#host.time,
      settings,
      directory,
      image,
      log,
      relay: this.#relay,
      describeTravelling,
    }
    this.#duties = new StoreDuties(options)
    this.#deletions = new TierDeletions(options)
    return this.#deletions.open(deletedTopics)
  }

  open(node: ServingNode): void {
    this.#node = node
    this.#duties?.open(node.directories.onlineIds[0]!, node.ownRoute)
  }

  async beforeLeaving(): Promise<void> {
    const { settings, log } = this.#host
    if (this.#node === null || !hasLastingStore(settings)) return
    const { image } = this.#node.plane
    const partitions = tieredTopics(image).flatMap((name) => image.topics.byName(name)?.partitions ?? [])
    const led = partitions.filter(({ leader }) => leader === settings['node.id'])
    if (led.length > 0) {
      const limitMs = led.some(({ isr }) => isr.length <= 1) ? LAST_COPY_UPLOAD_MS_MAX : REPLICATED_UPLOAD_MS_MAX
      // A shard that hangs must not hold up the stop.
      const uploads = await within(limitMs + STATE_SAVING_MS_MAX, this.#uploadRest(null, limitMs), {})
      // A single node leads to the end, so its shards try once more, and say themselves what is left.
      if (settings.cluster !== null) warnOfLacks(uploads ?? [], log)
    }
    await within(STATE_SAVING_MS_MAX, this.#duties!.saveState(), {}).catch((error) =>
      log.warn({ err: error }, "the cluster's state is not saved at this stop, so the store has an earlier one"),
    )
  }

  async beforeDeletion({ topics, timeoutMs, isAllowed }: TopicDeletion): Promise<string | null> {
    const { settings, env } = this.#host
    const isRestorable = hasLastingStore(settings) && settings['millrace.tier.delete.delay.ms'] > 0
    if (this.#node === null || !isRestorable) return null
    const { image } = this.#node.plane
    const uploading = topics.filter((name) => isUploading(image, name) && isAllowed(name))
    if (uploading.length === 0) return null
    return uploadBeforeDeletion(
      { topics: uploading, timeoutMs },
      {
        clock: env.clock,
        image,
        nodeId: settings['node.id'],
        route: this.#node.ownRoute?.() ?? null,
        uploadHere: (request) => this.#uploadRest(request.topics, request.timeoutMs),
      },
    )
  }

  close(): void {
    this.#duties?.close()
  }

  async end(): Promise<void> {
    await Promise.all([this.#deletions?.close(), this.#thread?.close()])
  }

  onMetadata(records: readonly AnyMetadataRecord[]): void {
    if (this.#deletions !== null) this.#deletions.onMetadata(records)
    else if (this.#image !== null && records.some(mayChangeTiering)) this.#warnOfMissingStore(this.#image)
  }

  async logDirsTags({ probe }: DescribeLogDirsRequest, { image }: ControlContext) {
    const report = await this.#report(image, this.#host.shards())
    const tierAdvice = [...(this.#duties?.advice() ?? []), ...(report?.advice ? [report.advice] : [])]
    const problem = report?.problem?.slice(0, PROBLEM_LENGTH_MAX) ?? null
    return {
      tiers: report && [{ ...report, pendingMs: Math.round(report.pendingMs), problem }],
      ...(tierAdvice.length > 0 && { tierAdvice }),
      ...(probe !== undefined && { seesProbe: (await this.#duties?.seesProbe(probe)) ?? false }),
    }
  }

  async metrics(hasResponded: (shard: number) => boolean): Promise<Family[]> {
    const report = await this.#report(
      this.#image!,
      this.#host.shards().filter(({ index }) => hasResponded(index)),
    )
    if (report === null) return []
    const traffic = this.#thread?.running ? ((await this.#relay('traffic', [])) as TierTraffic) : NO_TRAFFIC
    return tierMetrics({ ...report, ...traffic })
  }

  /** A stray is needed if it may have records that the tier has lost. */
  async whyNeeded(image: MetadataImage, stray: StrayDirectory, from: number): Promise<string | null> {
    if (this.#host.settings.tier === null) return null
    const { topicId, partition } = stray
    const name = image.topics.byId(topicId)?.name
    if (name === undefined || !tieredTopics(image).includes(name)) return null
    const folder = image.configs.ofTopic(name)?.get(TIER_FOLDER)?.trim() || defaultFolder(name, topicId)
    const call = ((method, ...args) => this.#relay(method, args)) as CallTier
    const run = await findLostRun(call, { folder, partition, topicId }, { from, to: Number.POSITIVE_INFINITY })
    return run === undefined ? null : lastCopyWarning(run)
  }

  /** A shard that ends meanwhile reports no partition. */
  async #uploadRest(topics: readonly string[] | null, timeoutMs: number): Promise<FinalUpload[]> {
    const upload = (shard: ShardHandle) =>
      shard
        .feature<TierShardCalls>('tier')
        .uploadRest(topics, timeoutMs)
        .catch(() => [])
    return (await Promise.all(this.#host.shards().map(upload))).flat()
  }

  /** Resolves to null if the node has neither tiered topics nor a problem with its store. */
  async #report(image: MetadataImage, shards: readonly ShardHandle[]): Promise<TierReport | null> {
    const problems = [this.#deletions?.problem ?? [], this.#duties?.problems ?? []].flat()
    if (problems.length === 0 && tieredTopics(image).length === 0) return null
    if (this.#host.settings.tier === null) problems.push('there are tiered topics, but millrace.tier.url is not set')
    const ofShards = await Promise.all(shards.map((shard) => shard.feature<TierShardCalls>('tier').report()))
    return totalOf([...ofShards, { problem: problems[0] ?? null, failures: problems.length }])
  }

  #warnOfMissingStore(image: MetadataImage): void {
    const hasWarned = this.#lacksStore
    this.#lacksStore = tieredTopics(image).length > 0
    if (!this.#lacksStore || hasWarned) return
    this.#host.log.warn(
      'the metadata has tiered topics, but millrace.tier.url is not set: this node uploads and evicts nothing',
    )
  }

  #relay: RelayToTier = async (name, args) => this.#thread!.use().call.call(name, args)
}

/** The end of a transaction applies all its records. */
function mayChangeTiering(record: AnyMetadataRecord): boolean {
  return record.type === 'EndTransactionRecord' || (record.type === 'ConfigRecord' && record.name === TIERED)
}
