// Defines the interface between a node's tier thread and the rest of the broker. The tier thread does all I/O with the
// store, so that no shard ever waits for it. Shards and the control thread decide what should happen, and call
// `TierApi`, which tier.ts implements.
//
// The calls travel over message ports, so all arguments and results are plain data. Every call may reject, and its
// error loses its class on the way. This file also has the pure helpers with which callers build arguments and add up
// reports.
//
// A run is a range of a partition's batches that is stored as a unit, and a partition's manifest lists its runs (see
// format/manifest.ts). A chunk is the few MiB of a run that are downloaded at once. To evict is to delete a local
// segment whose records the tier has.

import type { BrokerSettingLookup } from '../../../base/config/topic-configs.ts'
import type { NodeRoute } from '../../../client/routing/node-link.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { partitionOf } from '../../../cluster/metadata/topics.ts'
import type { DescribeTravelling } from '../../../cluster/metadata/travelling.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { ProducerSeed } from '../../../storage/log/producers/producer-state.ts'
import type { TimedOffset } from '../../../storage/log/read/record-search.ts'
import { inheritedConfigs } from '../config/inherited-configs.ts'
import { defaultFolder } from '../config/topic-tiering.ts'
import type { Heartbeat } from './cluster/heartbeats.ts'
import type { Manifest, Run, TopicDescription } from './format/manifest.ts'
import type { Aborted } from './format/run-index.ts'
import type { BadBatch, Compaction, CompactionMemory } from './partition/compaction.ts'
import type { Leader } from './partition/tier-writer.ts'
import type { Upload } from './partition/upload.ts'

/** Says where a partition lies in the store, and which topic is asking for it. */
export interface Place {
  /** The name of the topic's folder. A restored topic uses the folder of the topic that it was restored from. */
  readonly folder: string
  readonly partition: number
  readonly topicId: string
}

/** The offsets that a replica wants to read from the tier, because its disk no longer has them. */
export interface Evicted {
  /** The first offset that is wanted. */
  readonly from: number
  /** The exclusive end, from which on the replica reads its own disk. */
  readonly to: number
}

/**
 * A chunk that was loaded for a consumer is reserved for at most this long, since the consumer may never come back. A
 * longer time would suit slow consumers, but would block the cache for others. It was chosen, not measured.
 */
export const UNREAD_MS_MAX = 30_000

/** A chunk in an open file, from which a shard can send. */
export interface LoadedChunk {
  /** The file descriptor, which is valid on all threads. */
  readonly descriptor: number
  /**
   * The file's slot in `DescriptorHolds`, where all threads count their references to it. The call has taken one such
   * hold for the receiver, who must release it. The file stays open until then.
   */
  readonly holder: number
  /** The offsets and file positions of the batches: see format/batch-table.ts. */
  readonly batches: Float64Array
  /** The aborted transactions that overlap the requested part of the chunk. */
  readonly aborted: readonly Aborted[]
}

export interface TierApi {
  /** Resolves to the manifest, or to null if there is none. Rejects if it is another topic's, or a deleted topic's. */
  read(place: Place): Promise<Manifest | null>

  // Only a partition's leader makes the calls of this group. They reject if a later leader has fenced it. Most resolve
  // to the manifest after the change, and partition/tier-writer.ts describes them in full.

  /** Fences earlier leaders, and removes no record from the tier. */
  claim(place: Place, leader: Leader, forgetsProducers: boolean): Promise<Manifest>
  /**
   * Advances the tier's start to the leader's. With `mayTruncate` it also cuts off what diverges from the leader's log.
   */
  align(place: Place, leader: Leader, mayTruncate: boolean): Promise<Manifest>
  /** Removes all runs, because tiering is switched off. */
  clear(place: Place, leader: Leader): Promise<Manifest>
  /** Removes the records from `offset` on. */
  discard(place: Place, leader: Leader, offset: number): Promise<Manifest>
  /** Uploads sealed segments, and appends them to the manifest as runs. */
  upload(place: Place, leader: Leader, uploads: readonly Upload[]): Promise<Manifest>
  /** Compacts the runs. `memory` overrides the cleaner's settings from the broker's start, which may have changed. */
  compact(place: Place, leader: Leader, job: Compaction, memory?: CompactionMemory): Promise<BadBatch | null>
  /** Replaces damaged or incomplete runs with new uploads of the same offsets. */
  replace(place: Place, leader: Leader, oldRuns: readonly Run[], uploads: readonly Upload[]): Promise<Manifest>

  // Any replica may make the calls of this group.

  /**
   * Checks that the store has the runs, and resolves to a message for each damaged one, by name. It marks damaged runs
   * in the store, and removes the marks of intact ones: see partition/damage-marks.ts.
   */
  check(place: Place, runs: readonly Run[]): Promise<Map<string, string>>
  /** Replaces a damaged or incomplete run of a topic without compaction with a follower's uploads of its offsets. */
  restore(place: Place, oldRun: Run, uploads: readonly Upload[]): Promise<Manifest>
  /** Resolves to the names of the runs that are marked as damaged, in all partitions. */
  marked(): Promise<string[]>
  /** Resolves to the producer state at `offset`, which must be the end of a run. */
  producersAt(place: Place, offset: number): Promise<ProducerSeed>
  /** Resolves to the fingerprint of the tier's batch with this offset: see `fingerprintOf` in format/manifest.ts. */
  fingerprintAt(place: Place, offset: number): Promise<number | null>
  /**
   * Loads the first chunk with a batch that ends after `evicted.from`, and waits for room in the cache if it must. With
   * `readsAhead` the following chunks begin to load too.
   */
  chunk(place: Place, evicted: Evicted, readsAhead: boolean): Promise<LoadedChunk>
  /** Like `chunk`, for a consumer that has not got there yet. Resolves to null if the cache has no room to spare. */
  nextChunk(place: Place, evicted: Evicted): Promise<LoadedChunk | null>
  /** Reads bytes of a loaded chunk into memory. The caller must have a hold on `holder` until this has settled. */
  copy(holder: number, position: number, length: number): Promise<Uint8Array>
  /** Finds the first record at or after `timestamp` for ListOffsets. With null it finds the largest timestamp. */
  findTime(place: Place, evicted: Evicted, timestamp: number | null): Promise<TimedOffset | null>

  // The calls of this group concern the node as a whole.

  /**
   * Marks all partitions of a deleted topic, and with `isDue` removes their records: see partition/removal.ts.
   * `deleted` is an empty manifest that describes the topic. Resolves to true if nothing was left to do.
   */
  removeTopic(folder: string, deleted: Manifest, isDue: boolean): Promise<boolean>
  /** Writes this broker's heartbeat to the store: see cluster/heartbeats.ts. */
  beat(heartbeat: Heartbeat): Promise<void>
  /** Reads the cluster's state as a client of this node, and saves it in the store under `name`. */
  saveState(name: string, route: NodeRoute): Promise<void>
  /** Whether the store has the probe object with this id. A restore writes one to check that it uses the same store. */
  seesProbe(id: string): Promise<boolean>
  /** Gives some of the chunk cache's space back, because the disk is full. */
  shrinkCache(): Promise<void>
  traffic(): Promise<TierTraffic>
}

/** A call in the untyped form in which it crosses a port. */
export type RelayToTier = (name: keyof TierApi, args: unknown[]) => Promise<unknown>

/** A call in the typed form that shards use, such as `call('read', place)`. */
export type CallTier = <Name extends keyof TierApi>(
  name: Name,
  ...args: Parameters<TierApi[Name]>
) => ReturnType<TierApi[Name]>

/** The tier thread's figures for the metrics, all in bytes. */
export interface TierTraffic {
  /** `uploaded` and `downloaded` count from the start of the thread. */
  readonly uploaded: number
  readonly downloaded: number
  /** The current size of the chunk cache. */
  readonly cached: number
}

/**
 * The state of the tiered partitions of a shard or a node, for the metrics and `millrace status`. Only leaders count
 * bytes, so that a sum over the cluster has each partition once.
 */
export interface TierReport {
  readonly tieredBytes: number
  /** The bytes that are only on local disks, including those of active segments. */
  readonly pendingBytes: number
  /** The time for which the oldest sealed segment has waited for its upload. */
  readonly pendingMs: number
  /** The number of partitions and other duties whose work with the store is failing. */
  readonly failures: number
  /** The last error of one of those. */
  readonly problem: string | null
  /** The reason why a sealed segment is not uploaded yet, if that reason is not an error. */
  readonly waitsFor: string | null
  /** A topic's own records keep it from being compacted. That is no failure of the store or the cluster. */
  readonly advice: string | null
}

/** Merges reports into one. It has the sums of the counts, the longest wait, and the first message of each kind. */
export function totalOf(reports: readonly Partial<TierReport>[]): TierReport {
  const sumOf = (key: 'tieredBytes' | 'pendingBytes' | 'failures') =>
    reports.reduce((sum, report) => sum + (report[key] ?? 0), 0)
  const firstMessageOf = (key: 'problem' | 'waitsFor' | 'advice') =>
    reports.find((report) => report[key])?.[key] ?? null

  return {
    tieredBytes: sumOf('tieredBytes'),
    pendingBytes: sumOf('pendingBytes'),
    failures: sumOf('failures'),
    pendingMs: reports.reduce((longestMs, { pendingMs = 0 }) => Math.max(longestMs, pendingMs), 0),
    problem: firstMessageOf('problem'),
    waitsFor: firstMessageOf('waitsFor'),
    advice: firstMessageOf('advice'),
  }
}

/** A restore sets the topic config that names a folder. Any other topic has the folder `<topic>-<topic id>`. */
export function placeOf(log: PartitionLog): Place {
  const { topic, topicId, partition } = log.identity
  const folder = log.config.tiering.folder || defaultFolder(topic, topicId)
  return { folder, partition, topicId }
}

/**
 * Describes a topic for its manifests. The topic must exist in the image. `serverProperty` looks up the broker's
 * settings, and without it the description has no inherited configs.
 */
export function describeTopic(
  image: ImageView,
  topicId: string,
  describeTravelling: DescribeTravelling,
  serverProperty?: BrokerSettingLookup,
): TopicDescription {
  const { topics, configs } = image
  const topic = topics.byId(topicId)!
  const { name } = topic
  // During a reassignment a partition has both its old and its new replicas, so those being added are not counted.
  const { replicas = [], addingReplicas = [] } = partitionOf(topic, 0) ?? {}
  const topicConfigs = configs.ofTopic(name)

  const description = {
    name,
    partitions: topics.partitionCountOf(topic),
    replicationFactor: replicas.length - addingReplicas.length,
    configs: Object.fromEntries(topicConfigs ?? []),
    ...describeTravelling(image, topicId),
  }
  if (!serverProperty) return description
  return { ...description, inherited: inheritedConfigs(topicConfigs, serverProperty) }
}
