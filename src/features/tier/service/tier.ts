// Implements the calls that shards and the control thread make to the tier thread. contract.ts describes each of them.
// This class keeps the state of each partition, applies the node's limits on concurrency and bandwidth, and passes the
// work on: changes to partition/tier-writer.ts, and reads to evicted-reads.ts. A run, here as everywhere in tiered
// storage, is a stored range of batches, and a partition's manifest lists its runs.
//
// Owner: the tier thread, which has one instance (tier-worker.ts). Calls are served concurrently. Apart from those
// limits, only the manifest changes of one partition wait for each other, and reads never wait for them.
//
// Invariants:
// - No manifest is written before the store has passed the test of its conditional writes, on which all fencing rests.
// - A topic writes only to its own default folder, or to one that a restore has handed over to it: see `#ownsFolder`.

import pLimit from 'p-limit'
import type { Settings } from '../../../base/config/settings.ts'
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Env } from '../../../base/lib/env.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import type { Native } from '../../../base/native/contract.ts'
import type { NodeRoute } from '../../../client/routing/node-link.ts'
import { KeyHash } from '../../../storage/cleaner/key-hash.ts'
import { Throttle } from '../../../storage/cleaner/throttle.ts'
import type { ProducerSeed } from '../../../storage/log/producers/producer-state.ts'
import type { TimedOffset } from '../../../storage/log/read/record-search.ts'
import { defaultFolder } from '../config/topic-tiering.ts'
import type { ChunkCache } from './chunk-cache.ts'
import { type Heartbeat, writeHeartbeat } from './cluster/heartbeats.ts'
import { SavedStates } from './cluster/saved-states.ts'
import type { Evicted, LoadedChunk, Place, TierApi, TierTraffic } from './contract.ts'
import { EvictedReads } from './evicted-reads.ts'
import type { Manifest, Run } from './format/manifest.ts'
import { type BadBatch, type Compaction, type CompactionMemory, compactRuns } from './partition/compaction.ts'
import { DamageMarks } from './partition/damage-marks.ts'
import { IndexCache } from './partition/index-cache.ts'
import { PartitionFolder } from './partition/partition-folder.ts'
import { removePartition } from './partition/removal.ts'
import { type CheckDepth, RunChecker } from './partition/run-checker.ts'
import { RunReader } from './partition/run-reader.ts'
import { RunWriter, type Transfers } from './partition/run-writer.ts'
import { type Leader, requireOwner, TierWriter, type UploadRun } from './partition/tier-writer.ts'
import { type Upload, uploadSegment } from './partition/upload.ts'
import { probeConditions, probeKey, StoreRefused } from './stores/probe.ts'
import type { Store } from './stores/store.ts'

// Concurrency hides the store's latency, and costs memory and connections. These limits were chosen, not measured.

/** Each upload has one object of 16 MiB in memory. */
const UPLOADS_AT_ONCE = 8
/** Each check has one chunk of 4 MiB in memory. */
const CHECKS_AT_ONCE = 8
/** This many partitions of a deleted topic are removed at a time. */
const REMOVALS_AT_ONCE = 8
/** Each compaction has an offset map, which may take the whole of `log.cleaner.dedupe.buffer.size`. */
const COMPACTIONS_AT_ONCE = 1

export interface TierOptions {
  readonly settings: Settings
  readonly env: Env
  readonly store: Store
  readonly cache: ChunkCache
  readonly crc32c: Crc32c
  readonly scanFile: Native['scanFile']
  /** Writes the message to the broker's log as an error. */
  onError(message: string): void
}

/** The tier thread's state for one partition. It is created at the first call, and `removeTopic` drops it. */
interface TieredPartition {
  readonly folder: PartitionFolder
  readonly writer: TierWriter
  readonly reader: RunReader
  readonly checker: RunChecker
}

export class Tier implements TierApi {
  readonly #options: TierOptions
  readonly #transfers: Transfers
  /** The keys come from `partitionKey`. */
  readonly #partitions = new Map<string, TieredPartition>()
  readonly #indexes = new IndexCache()
  readonly #savedStates: SavedStates
  readonly #marks: DamageMarks
  readonly #reads: EvictedReads
  readonly #checks = pLimit(CHECKS_AT_ONCE)
  readonly #uploads = pLimit(UPLOADS_AT_ONCE)
  readonly #compactions = pLimit(COMPACTIONS_AT_ONCE)
  readonly #transferredBytes = { uploaded: 0, downloaded: 0 }
  /** The test of the store's conditional writes, while it is under way or once it has given a verdict. */
  #storeProbe: Promise<void> | null = null

  constructor(options: TierOptions) {
    const { settings, env, store, cache, crc32c, scanFile } = options
    this.#options = options
    this.#savedStates = new SavedStates(store)
    this.#marks = new DamageMarks(store)
    this.#reads = new EvictedReads({
      cache,
      marks: this.#marks,
      scanFile,
      partitionAt: (place) => this.#partitionAt(place),
    })

    const throttles = {
      uploaded: new Throttle(env.clock, settings['remote.log.manager.copy.max.bytes.per.second']),
      downloaded: new Throttle(env.clock, settings['remote.log.manager.fetch.max.bytes.per.second']),
    }
    this.#transfers = {
      crc32c,
      pace: async (direction, bytes) => {
        const waitMs = throttles[direction].take(bytes)
        if (waitMs > 0) await env.clock.sleep(waitMs)
        this.#transferredBytes[direction] += bytes
      },
    }
  }

  async read(place: Place): Promise<Manifest | null> {
    const { folder } = this.#partitionAt(place)
    const revision = await folder.readManifest()
    if (revision === null) return null

    requireOwner(revision.manifest, place.topicId, folder.path)
    return revision.manifest
  }

  claim(place: Place, leader: Leader, forgetsProducers: boolean): Promise<Manifest> {
    return this.#changeAsLeader(place, leader, ({ writer }) => writer.claim(leader, forgetsProducers))
  }

  align(place: Place, leader: Leader, mayTruncate: boolean): Promise<Manifest> {
    const logTruncation = (offset: number) => {
      this.#options.onError(
        `${leader.topic.name}-${place.partition}: the tier differs from this leader's log, and is truncated to offset ${offset}`,
      )
    }
    return this.#changeAsLeader(place, leader, ({ writer }) => writer.align(leader, mayTruncate ? logTruncation : null))
  }

  clear(place: Place, leader: Leader): Promise<Manifest> {
    return this.#changeAsLeader(place, leader, ({ writer }) => writer.clear(leader))
  }

  discard(place: Place, leader: Leader, offset: number): Promise<Manifest> {
    return this.#changeAsLeader(place, leader, ({ writer }) => writer.discard(leader, offset))
  }

  upload(place: Place, leader: Leader, uploads: readonly Upload[]): Promise<Manifest> {
    return this.#changeAsLeader(place, leader, ({ folder, writer }) =>
      writer.append(leader, uploads, this.#uploaderFor(folder)),
    )
  }

  replace(place: Place, leader: Leader, oldRuns: readonly Run[], uploads: readonly Upload[]): Promise<Manifest> {
    return this.#changeAsLeader(place, leader, ({ folder, writer }) =>
      writer.replace(leader, oldRuns, uploads, this.#uploaderFor(folder)),
    )
  }

  compact(place: Place, leader: Leader, job: Compaction, currentMemory?: CompactionMemory): Promise<BadBatch | null> {
    const { settings, env } = this.#options
    const memory = currentMemory ?? {
      mapBytes: settings['log.cleaner.dedupe.buffer.size'],
      mapLoadFactor: settings['log.cleaner.io.buffer.load.factor'],
    }
    const hash = new KeyHash(env.random)

    const compactPartition = ({ folder, writer, reader }: TieredPartition) => {
      const context = { writer, reader, transfers: this.#transfers, hash, memory }
      return compactRuns(leader, job, context).catch((error) => this.#marks.markAndRethrow(folder, error))
    }
    return this.#compactions(() => this.#changeAsLeader(place, leader, compactPartition))
  }

  async check(place: Place, runs: readonly Run[]): Promise<Map<string, string>> {
    const { folder, checker } = this.#partitionAt(place)
    const damages = new Map<string, string>()

    await forEachLimited(runs, CHECKS_AT_ONCE, async (run) => {
      const depth = this.#checkDepthFor(run)
      const damage = await this.#checks(() => checker.check(run, depth))
      if (damage !== null) {
        damages.set(run.name, damage.message)
        await this.#marks.addIfListed(folder, damage)
      } else if (depth === 'full') {
        // Only a full check proves that a marked run is intact again.
        await this.#marks.remove(run.name)
      }
    })
    return damages
  }

  async restore(place: Place, oldRun: Run, uploads: readonly Upload[]): Promise<Manifest> {
    const { folder, writer } = this.#partitionAt(place)
    await this.#requireSoundStore()
    // The writer requires a manifest that names the topic as its owner, so the folder is the topic's.
    const manifest = await writer.restore(place.topicId, oldRun, uploads, this.#uploaderFor(folder))
    await this.#marks.removeIfUnlisted(folder, oldRun.name)
    return manifest
  }

  marked(): Promise<string[]> {
    return this.#marks.list()
  }

  producersAt(place: Place, offset: number): Promise<ProducerSeed> {
    return this.#reads.producersAt(place, offset)
  }

  fingerprintAt(place: Place, offset: number): Promise<number | null> {
    return this.#reads.fingerprintAt(place, offset)
  }

  chunk(place: Place, evicted: Evicted, readsAhead: boolean): Promise<LoadedChunk> {
    return this.#reads.chunk(place, evicted, readsAhead)
  }

  nextChunk(place: Place, evicted: Evicted): Promise<LoadedChunk | null> {
    return this.#reads.nextChunk(place, evicted)
  }

  copy(holder: number, position: number, length: number): Promise<Uint8Array> {
    return this.#options.cache.copy(holder, position, length)
  }

  findTime(place: Place, evicted: Evicted, timestamp: number | null): Promise<TimedOffset | null> {
    return this.#reads.findTime(place, evicted, timestamp)
  }

  async removeTopic(topicFolder: string, tombstoneManifest: Manifest, hasDeleteDelayPassed: boolean): Promise<boolean> {
    const topicId = tombstoneManifest.owner
    const ownsFolder = await this.#ownsFolder(
      { folder: topicFolder, partition: 0, topicId },
      tombstoneManifest.topic.name,
    )
    if (!ownsFolder) return true
    await this.#requireSoundStore()

    let wasNothingLeft = true
    const partitions = Array(tombstoneManifest.topic.partitions).keys()
    await forEachLimited(partitions, REMOVALS_AT_ONCE, async (partition) => {
      const place = { folder: topicFolder, partition, topicId }
      const { folder, writer } = this.#partitionAt(place)
      const wasPartitionEmpty = await writer.changeQueue(() =>
        removePartition(folder, tombstoneManifest, hasDeleteDelayPassed),
      )
      if (!wasPartitionEmpty) wasNothingLeft = false
      this.#partitions.delete(partitionKey(place))
    })
    return wasNothingLeft
  }

  beat(heartbeat: Heartbeat): Promise<void> {
    return writeHeartbeat(this.#options.store, heartbeat)
  }

  saveState(name: string, route: NodeRoute): Promise<void> {
    return this.#savedStates.save(name, route)
  }

  async seesProbe(id: string): Promise<boolean> {
    const probe = await this.#options.store.get(probeKey(id))
    return probe !== null
  }

  async shrinkCache(): Promise<void> {
    this.#options.cache.shrink()
  }

  async traffic(): Promise<TierTraffic> {
    return { ...this.#transferredBytes, cached: this.#options.cache.bytes }
  }

  #partitionAt(place: Place): TieredPartition {
    const key = partitionKey(place)
    const existing = this.#partitions.get(key)
    if (existing !== undefined) return existing

    const { store, env, crc32c } = this.#options
    const folder = new PartitionFolder(store, place.folder, place.partition, env.random)
    const checker = new RunChecker(folder, crc32c)
    const writer = new TierWriter(folder, checker)
    const reader = new RunReader(folder, this.#indexes, this.#transfers)

    const partition = { folder, checker, writer, reader }
    this.#partitions.set(key, partition)
    return partition
  }

  /** Calls `change` once the two invariants at the head of this file are established. */
  async #changeAsLeader<Result>(
    place: Place,
    leader: Leader,
    change: (partition: TieredPartition) => Promise<Result>,
  ): Promise<Result> {
    const partition = this.#partitionAt(place)
    await this.#requireSoundStore()
    const ownsFolder = await this.#ownsFolder(place, leader.topic.name)
    if (!ownsFolder) throw new Error(`${place.folder} waits for \`millrace tier restore\` to hand it over`)

    // Nobody checks a run after it has left the manifest, so the change that drops a marked run removes its mark too.
    const { folder } = partition
    const markedRuns = folder.lastSeen?.manifest.runs.filter((run) => this.#marks.has(run.name)) ?? []
    const result = await change(partition)
    for (const run of markedRuns) await this.#marks.removeIfUnlisted(folder, run.name)
    return result
  }

  /**
   * Resolves once the store has passed the test of stores/probe.ts. A pass and a refusal both last until the thread
   * ends. After any other failure, such as an outage, the next call repeats the test.
   */
  #requireSoundStore(): Promise<void> {
    if (this.#storeProbe === null) {
      const { store, settings } = this.#options
      const storeName = settings['millrace.tier.url'] ?? 'the store'
      this.#storeProbe = probeConditions(store, storeName).catch((error) => {
        if (!(error instanceof StoreRefused)) this.#storeProbe = null
        throw error
      })
    }
    return this.#storeProbe
  }

  /**
   * Whether the topic may write to the folder that it names. Anybody who may create a topic can name any folder in its
   * config, so the name proves nothing unless it is the default one, which contains the topic's id. For any other
   * folder, the manifest of partition 0 must name the topic as its owner. Only a restore, which needs the store's
   * credentials, can bring that about.
   */
  async #ownsFolder(place: Place, topicName: string): Promise<boolean> {
    const { folder: firstPartition } = this.#partitionAt({ ...place, partition: 0 })
    if (place.folder === defaultFolder(topicName, place.topicId)) return true
    if (firstPartition.lastSeen?.manifest.owner === place.topicId) return true

    const revision = await firstPartition.readManifest()
    return revision?.manifest.owner === place.topicId
  }

  /**
   * A bucket guards its objects with checksums of its own, and may charge for each byte that leaves it. So a run in a
   * bucket is read in full only if somebody has marked it as damaged. A directory has no such checksums.
   */
  #checkDepthFor(run: Run): CheckDepth {
    const isBucket = this.#options.settings.tier!.kind === 's3'
    return isBucket && !this.#marks.has(run.name) ? 'quick' : 'full'
  }

  #uploaderFor(folder: PartitionFolder): UploadRun<Upload> {
    const { env } = this.#options
    const transfers = this.#transfers
    return (upload, runName) =>
      this.#uploads(() => {
        // The writer allocates its buffer, so it is created only when the upload's turn has come.
        const runWriter = new RunWriter(folder, runName, transfers, upload.bytes)
        return uploadSegment(upload, runWriter, env, transfers)
      })
  }
}

/** A topic's folder never changes, so the key omits it. */
function partitionKey({ topicId, partition }: Place): string {
  return `${topicId} ${partition}`
}
