// Serves the calls of contract.ts with a node's store and its cache.
//
// Thread: the tier's. The changes of a partition take turns, and its reads do not wait for them.

import type { Settings } from '../../base/config/settings.ts'
import { defaultFolder } from '../../base/config/tier/topic-tiering.ts'
import type { Crc32c } from '../../base/lib/crc32c.ts'
import type { Env } from '../../base/lib/env.ts'
import { forEachLimited, Limited } from '../../base/lib/limited.ts'
import type { Native } from '../../base/native/contract.ts'
import type { NodeRoute } from '../../client/routing/node-link.ts'
import { KeyHash } from '../../storage/cleaner/key-hash.ts'
import { Throttle } from '../../storage/cleaner/throttle.ts'
import type { ChunkCache, Wanted } from './chunk-cache.ts'
import { type Heartbeat, writeHeartbeat } from './cluster/heartbeats.ts'
import { SavedStates } from './cluster/saved-states.ts'
import type { Evicted, LoadedChunk, Place, TierApi } from './contract.ts'
import { Damaged } from './format/documents.ts'
import { fingerprintOf, type Manifest, type Run } from './format/manifest.ts'
import { type Compaction, type CompactionWorld, compactRuns } from './partition/compaction.ts'
import { DamageMarks } from './partition/damage-marks.ts'
import { ManifestObject, nameIn } from './partition/manifest-object.ts'
import { removePartition } from './partition/removal.ts'
import { RunChecker } from './partition/run-checker.ts'
import { Indexes, type Located, RunReader } from './partition/run-reader.ts'
import { RunWriter, type Transfers } from './partition/run-writer.ts'
import { type Leader, requireOwner, TierWriter } from './partition/tier-writer.ts'
import { type Upload, uploadSegment } from './partition/upload.ts'
import { probeConditions, probeKey, StoreRefused } from './stores/probe.ts'
import type { Store } from './stores/store.ts'

/** Each upload has one object in memory, and each search or check one chunk. */
const AT_ONCE = 8
/** With the next chunk, which its shard leases, a reader has four ahead. */
const CHUNKS_AHEAD = 3

export interface TierOptions {
  readonly settings: Settings
  readonly env: Env
  readonly store: Store
  readonly cache: ChunkCache
  readonly crc32c: Crc32c
  readonly scanFile: Native['scanFile']
  onError(message: string): void
}

interface Partition {
  readonly object: ManifestObject
  readonly writer: TierWriter
  readonly reader: RunReader
  readonly checker: RunChecker
}

export class Tier implements TierApi {
  readonly #options: TierOptions
  readonly #transfers: Transfers
  readonly #partitions = new Map<string, Partition>()
  readonly #indexes = new Indexes()
  readonly #states: SavedStates
  readonly #marks: DamageMarks
  readonly #checks = new Limited(AT_ONCE)
  readonly #uploads = new Limited(AT_ONCE)
  readonly #searches = new Limited(AT_ONCE)
  readonly #compactions = new Limited(1)
  readonly #traffic = { uploaded: 0, downloaded: 0 }
  #probe: Promise<void> | null = null

  constructor(options: TierOptions) {
    const { settings, env, crc32c } = options
    const throttles = {
      uploaded: new Throttle(env.clock, settings['remote.log.manager.copy.max.bytes.per.second']),
      downloaded: new Throttle(env.clock, settings['remote.log.manager.fetch.max.bytes.per.second']),
    }
    this.#options = options
    this.#states = new SavedStates(options.store)
    this.#marks = new DamageMarks(options.store)
    this.#transfers = {
      crc32c,
      pace: async (direction, bytes) => {
        const waitMs = throttles[direction].take(bytes)
        if (waitMs > 0) await env.clock.sleep(waitMs)
        this.#traffic[direction] += bytes
      },
    }
  }

  async read(place: Place): Promise<Manifest | null> {
    const { object } = this.#of(place)
    const manifest = (await object.read())?.manifest ?? null
    if (manifest !== null) requireOwner(manifest, place.topicId, object.folder)
    return manifest
  }

  claim(place: Place, leader: Leader, forgetsProducers: boolean): Promise<Manifest> {
    return this.#change(place, leader, ({ writer }) => writer.claim(leader, forgetsProducers))
  }

  align(place: Place, leader: Leader, mayTruncate: boolean): Promise<Manifest> {
    const onTruncated = (offset: number) =>
      this.#options.onError(
        `${leader.topic.name}-${place.partition}: the tier differs from this leader's log, and is truncated to offset ${offset}`,
      )
    return this.#change(place, leader, ({ writer }) => writer.align(leader, mayTruncate ? onTruncated : null))
  }

  clear(place: Place, leader: Leader): Promise<Manifest> {
    return this.#change(place, leader, ({ writer }) => writer.clear(leader))
  }

  discard(place: Place, leader: Leader, offset: number): Promise<Manifest> {
    return this.#change(place, leader, ({ writer }) => writer.discard(leader, offset))
  }

  upload(place: Place, leader: Leader, uploads: readonly Upload[]): Promise<Manifest> {
    return this.#change(place, leader, ({ object, writer }) => writer.append(leader, uploads, this.#put(object)))
  }

  replace(place: Place, leader: Leader, old: readonly Run[], uploads: readonly Upload[]): Promise<Manifest> {
    return this.#change(place, leader, ({ object, writer }) => writer.replace(leader, old, uploads, this.#put(object)))
  }

  async check(place: Place, runs: readonly Run[]): Promise<Map<string, string>> {
    const { object, checker } = this.#of(place)
    const damages = new Map<string, string>()
    await forEachLimited(runs, AT_ONCE, async (run) => {
      // A bucket guards its objects with checksums of its own, and may charge for each byte that leaves it.
      const depth = this.#options.settings.tier!.kind === 's3' && !this.#marks.has(run.name) ? 'quick' : 'full'
      const damage = await this.#checks.run(() => checker.check(run, depth))
      if (damage === null) return depth === 'full' && this.#marks.remove(run.name)
      damages.set(run.name, damage.message)
      return this.#mark(object, damage)
    })
    return damages
  }

  marked(): Promise<string[]> {
    return this.#marks.list()
  }

  /** `given` replaces the memory of the broker's file. */
  compact(place: Place, leader: Leader, job: Compaction, given?: CompactionWorld['memory']): Promise<void> {
    const { settings, env } = this.#options
    const memory = given ?? {
      mapBytes: settings['log.cleaner.dedupe.buffer.size'],
      mapLoadFactor: settings['log.cleaner.io.buffer.load.factor'],
    }
    const world = { memory, hash: new KeyHash(env.random), transfers: this.#transfers }
    return this.#compactions.run(() =>
      this.#change(place, leader, (partition) =>
        compactRuns(leader, job, { ...partition, ...world }).catch((error) =>
          this.#markAndThrow(partition.object, error),
        ),
      ),
    )
  }

  producersAt(place: Place, offset: number) {
    return this.#reading(place, { from: offset - 1, to: offset }, async (reader, runs) => {
      if (runs.at(-1)?.endOffset !== offset) throw new Error(`no run ends at offset ${offset} any more`)
      return (await reader.indexOf(runs.at(-1)!)).producers
    })
  }

  fingerprintAt(place: Place, offset: number): Promise<number | null> {
    return this.#searches.run(() =>
      this.#reading(place, { from: offset, to: offset + 1 }, async (reader, runs) => {
        const { value } = await reader.batches(runs, offset).next()
        return value ? fingerprintOf(value.view, offset) : null
      }),
    )
  }

  async chunk(place: Place, evicted: Evicted, readsAhead: boolean): Promise<LoadedChunk> {
    return (await this.#chunk(place, evicted, readsAhead, () => true))!
  }

  nextChunk(place: Place, evicted: Evicted): Promise<LoadedChunk | null> {
    return this.#chunk(place, evicted, true, (wanted) => this.#options.cache.readAhead(wanted))
  }

  copy(holder: number, position: number, length: number): Promise<Uint8Array> {
    return this.#options.cache.copy(holder, position, length)
  }

  findTime(place: Place, evicted: Evicted, timestamp: number | null) {
    return this.#searches.run(() =>
      this.#reading(place, evicted, (reader, runs) =>
        timestamp === null ? reader.findLargest(runs, evicted.from) : reader.findTime(runs, evicted.from, timestamp),
      ),
    )
  }

  async removeTopic(folder: string, deleted: Manifest, isDue: boolean): Promise<boolean> {
    const first = { folder, partition: 0, topicId: deleted.owner }
    if (!(await this.#ownsFolder(first, deleted.topic.name))) return true
    await this.#probed()
    let isDone = true
    await forEachLimited(Array(deleted.topic.partitions).keys(), AT_ONCE, async (index) => {
      const partition = this.#of({ ...first, partition: index })
      if (!(await partition.writer.turns.run(() => removePartition(partition.object, deleted, isDue)))) isDone = false
      this.#partitions.delete(`${deleted.owner} ${index}`)
    })
    return isDone
  }

  beat(heartbeat: Heartbeat): Promise<void> {
    return writeHeartbeat(this.#options.store, heartbeat)
  }

  saveState(name: string, route: NodeRoute): Promise<void> {
    return this.#states.save(name, route)
  }

  async seesProbe(id: string): Promise<boolean> {
    return (await this.#options.store.get(probeKey(id))) !== null
  }

  async shrinkCache(): Promise<void> {
    this.#options.cache.shrink()
  }

  async traffic() {
    return { ...this.#traffic, cached: this.#options.cache.bytes }
  }

  #of({ folder, partition, topicId }: Place): Partition {
    const key = `${topicId} ${partition}`
    if (!this.#partitions.has(key)) {
      const object = new ManifestObject(this.#options.store, folder, partition, this.#options.env.random)
      const checker = new RunChecker(object, this.#options.crc32c)
      this.#partitions.set(key, {
        object,
        checker,
        writer: new TierWriter(object, checker),
        reader: new RunReader(object, this.#indexes, this.#transfers),
      })
    }
    return this.#partitions.get(key)!
  }

  #probed(): Promise<void> {
    this.#probe ??= probeConditions(
      this.#options.store,
      this.#options.settings['millrace.tier.url'] ?? 'the store',
    ).catch((error) => {
      if (!(error instanceof StoreRefused)) this.#probe = null
      throw error
    })
    return this.#probe
  }

  /**
   * Anybody who may create a topic can name a folder, but only a restore, with the store's keys, hands over its first
   * manifest.
   */
  async #ownsFolder(place: Place, topic: string): Promise<boolean> {
    const { object } = this.#of({ ...place, partition: 0 })
    if (place.folder === defaultFolder(topic, place.topicId) || object.known?.manifest.owner === place.topicId)
      return true
    return (await object.read())?.manifest.owner === place.topicId
  }

  async #change<Result>(
    place: Place,
    leader: Leader,
    change: (partition: Partition) => Promise<Result>,
  ): Promise<Result> {
    const partition = this.#of(place)
    await this.#probed()
    if (!(await this.#ownsFolder(place, leader.topic.name)))
      throw new Error(`${place.folder} waits for \`millrace tier restore\` to hand it over`)
    const marked = partition.object.known?.manifest.runs.filter(({ name }) => this.#marks.has(name)) ?? []
    const result = await change(partition)
    for (const { name } of marked) if (!lists(partition.object, name)) await this.#marks.remove(name)
    return result
  }

  #put(object: ManifestObject) {
    const { env } = this.#options
    const transfers = this.#transfers
    return (upload: Upload, name: string) =>
      this.#uploads.run(() =>
        uploadSegment(upload, new RunWriter(object, name, transfers, upload.bytes), env, transfers),
      )
  }

  /** An object is rightly missing if the leader has dropped its run meanwhile. */
  async #mark(object: ManifestObject, damage: Damaged): Promise<void> {
    if (this.#marks.has(nameIn(damage.key))) return
    await object.read()
    if (lists(object, nameIn(damage.key))) await this.#marks.add(damage)
  }

  async #markAndThrow(object: ManifestObject, error: unknown): Promise<never> {
    if (error instanceof Damaged) await this.#mark(object, error).catch(() => undefined)
    throw error
  }

  /**
   * `read` gets the runs with evicted offsets, and all runs. After a failure it is tried with a fresh manifest: objects
   * may have been replaced.
   */
  async #reading<Result>(
    place: Place,
    { from, to }: Evicted,
    read: (reader: RunReader, evicted: readonly Run[], all: readonly Run[]) => Promise<Result>,
  ): Promise<Result> {
    const { object, reader } = this.#of(place)
    const attempt = async (manifest: Manifest | undefined) => {
      if (manifest === undefined || from < manifest.startOffset || to > manifest.endOffset)
        throw new Error(`${object.folder} lacks some of the offsets from ${from} to ${to - 1}`)
      return read(
        reader,
        manifest.runs.filter(({ baseOffset }) => baseOffset < to),
        manifest.runs,
      )
    }
    return attempt(object.known?.manifest)
      .catch(async () => attempt((await object.read())?.manifest))
      .catch((error) => this.#markAndThrow(object, error))
  }

  #chunk(
    place: Place,
    evicted: Evicted,
    readsAhead: boolean,
    mayTake: (wanted: Wanted) => boolean,
  ): Promise<LoadedChunk | null> {
    return this.#reading(place, evicted, async (reader, _, runs) => {
      const chunks = reader.chunks(runs, evicted.from)
      const { value: located } = await chunks.next()
      if (located === undefined) throw new Error(`the tier has no batch from offset ${evicted.from} on`)
      const wanted = wantedOf(reader, located, this.#options)
      if (!mayTake(wanted)) return null
      const cached = this.#options.cache.take(wanted)
      // The reader reports a failure when it gets there.
      if (readsAhead && located.endOffset < evicted.to)
        this.#readAhead(reader, chunks, evicted.to).catch(() => undefined)
      return {
        ...(await cached),
        aborted: located.index.aborted.filter(
          ({ firstOffset, lastOffset }) => firstOffset < located.endOffset && lastOffset >= evicted.from,
        ),
      }
    })
  }

  async #readAhead(reader: RunReader, chunks: AsyncIterable<Located>, to: number): Promise<void> {
    let count = 0
    for await (const located of chunks)
      if (
        !this.#options.cache.readAhead(wantedOf(reader, located, this.#options)) ||
        located.endOffset >= to ||
        ++count === CHUNKS_AHEAD
      )
        return
  }
}

function lists({ known }: ManifestObject, name: string): boolean {
  return known?.manifest.runs.some((run) => run.name === name) ?? false
}

/** A run's name is unique, also across partitions. */
function wantedOf(reader: RunReader, located: Located, { scanFile }: TierOptions): Wanted {
  const { run, chunk, endOffset } = located
  return {
    key: `${run.name} ${endOffset}`,
    length: chunk.length,
    endOffset,
    position: chunk.position,
    openLocal: () => reader.openLocal(located),
    scan: ({ descriptor }) => reader.verified(located, () => scanFile(descriptor, chunk.position, chunk.length)),
    download: () => reader.download(located),
  }
}
