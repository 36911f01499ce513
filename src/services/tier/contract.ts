// The calls of a node's tier thread. Each shard has a message port to it, so all arguments are plain data. Every call
// may reject.

import { inheritedConfigs } from '../../base/config/tier/inherited-configs.ts'
import { defaultFolder } from '../../base/config/tier/topic-tiering.ts'
import type { ServerProperty } from '../../base/config/topic-configs.ts'
import type { NodeRoute } from '../../client/routing/node-link.ts'
import type { MetadataImage } from '../../cluster/metadata/image.ts'
import type { PartitionLog } from '../../storage/log/partition-log.ts'
import type { SnapshotProducer } from '../../storage/log/producers/producer-state.ts'
import type { TimedOffset } from '../../storage/log/read/record-search.ts'
import type { Heartbeat } from './cluster/heartbeats.ts'
import type { Manifest, Run, TopicDescription } from './format/manifest.ts'
import type { Aborted } from './format/run-index.ts'
import type { Compaction, CompactionWorld } from './partition/compaction.ts'
import type { Leader } from './partition/tier-writer.ts'
import type { Upload } from './partition/upload.ts'

export interface Place {
  readonly folder: string
  readonly partition: number
  readonly topicId: string
}

/** A replica reads these offsets from the tier. */
export interface Evicted {
  readonly from: number
  readonly to: number
}

/** A chunk stays in the cache for at most this long before its reader has had it. */
export const UNREAD_MS_MAX = 30_000

export interface LoadedChunk {
  readonly descriptor: number
  /** The receiver releases one hold on it. */
  readonly holder: number
  /** See format/batch-table.ts. */
  readonly batches: Float64Array
  readonly aborted: readonly Aborted[]
}

export interface TierApi {
  read(place: Place): Promise<Manifest | null>
  /** The first three are those of `TierWriter`. */
  claim(place: Place, leader: Leader, forgetsProducers: boolean): Promise<Manifest>
  align(place: Place, leader: Leader, mayTruncate: boolean): Promise<Manifest>
  clear(place: Place, leader: Leader): Promise<Manifest>
  discard(place: Place, leader: Leader, offset: number): Promise<Manifest>
  upload(place: Place, leader: Leader, uploads: readonly Upload[]): Promise<Manifest>
  compact(place: Place, leader: Leader, job: Compaction, memory?: CompactionWorld['memory']): Promise<void>
  /** Uploads the offsets of the runs `old` again. */
  replace(place: Place, leader: Leader, old: readonly Run[], uploads: readonly Upload[]): Promise<Manifest>
  /** Resolves to what is wrong with each damaged run, by name. It sets and removes their marks. */
  check(place: Place, runs: readonly Run[]): Promise<Map<string, string>>
  /** Resolves to the names of the marked runs: see partition/damage-marks.ts. */
  marked(): Promise<string[]>
  /** `offset` is the end of a run. */
  producersAt(place: Place, offset: number): Promise<readonly SnapshotProducer[]>
  /** See `fingerprintOf`. */
  fingerprintAt(place: Place, offset: number): Promise<number | null>
  /** Resolves to the first chunk with a batch that ends after `from`. */
  chunk(place: Place, evicted: Evicted, readsAhead: boolean): Promise<LoadedChunk>
  /** As `chunk`, for a reader that has not got there yet. Resolves to null if the cache has no spare room. */
  nextChunk(place: Place, evicted: Evicted): Promise<LoadedChunk | null>
  /** The caller has a hold on the chunk. */
  copy(holder: number, position: number, length: number): Promise<Uint8Array>
  /** A null timestamp stands for the largest. */
  findTime(place: Place, evicted: Evicted, timestamp: number | null): Promise<TimedOffset | null>
  /** See `removePartition`. It takes all partitions that `deleted` describes. */
  removeTopic(folder: string, deleted: Manifest, isDue: boolean): Promise<boolean>
  beat(heartbeat: Heartbeat): Promise<void>
  /** Reads the cluster's state as a client of this node, and saves it under the name. */
  saveState(name: string, route: NodeRoute): Promise<void>
  seesProbe(id: string): Promise<boolean>
  shrinkCache(): Promise<void>
  traffic(): Promise<TierTraffic>
}

export type RelayToTier = (name: keyof TierApi, args: unknown[]) => Promise<unknown>

export type CallTier = <Name extends keyof TierApi>(
  name: Name,
  ...args: Parameters<TierApi[Name]>
) => ReturnType<TierApi[Name]>

export interface TierTraffic {
  readonly uploaded: number
  readonly downloaded: number
  readonly cached: number
}

/** The state of a shard's or a node's tiered partitions. Only leaders count bytes. */
export interface TierReport {
  readonly tieredBytes: number
  /** The bytes that only disks have, those of active segments included. */
  readonly pendingBytes: number
  /** The time for which the oldest sealed segment has waited for its upload. */
  readonly pendingMs: number
  readonly failures: number
  /** The last error of one of these. */
  readonly problem: string | null
  /** The reason why a sealed segment waits, if that is no error. */
  readonly waitsFor: string | null
}

export function totalOf(reports: readonly Partial<TierReport>[]): TierReport {
  const sum = (key: 'tieredBytes' | 'pendingBytes' | 'failures') =>
    reports.reduce((total, each) => total + (each[key] ?? 0), 0)
  const first = (key: 'problem' | 'waitsFor') => reports.find((each) => each[key])?.[key] ?? null
  return {
    tieredBytes: sum('tieredBytes'),
    pendingBytes: sum('pendingBytes'),
    failures: sum('failures'),
    pendingMs: reports.reduce((longest, { pendingMs = 0 }) => Math.max(longest, pendingMs), 0),
    problem: first('problem'),
    waitsFor: first('waitsFor'),
  }
}

export function placeOf({ identity: { topic, topicId, partition }, config }: PartitionLog): Place {
  return { folder: config.tiering.folder || defaultFolder(topic, topicId), partition, topicId }
}

export function describeTopic(
  { topics, configs }: MetadataImage,
  topicId: string,
  server?: ServerProperty,
): TopicDescription {
  const { name, partitions } = topics.byId(topicId)!
  const { replicas = [], addingReplicas = [] } = partitions[0] ?? {}
  return {
    name,
    partitions: partitions.length,
    replicationFactor: replicas.length - addingReplicas.length,
    configs: Object.fromEntries(configs.ofTopic(name) ?? []),
    ...(server && { inherited: inheritedConfigs(configs.ofTopic(name), server) }),
  }
}
