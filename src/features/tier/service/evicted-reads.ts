// Serves the calls that read a partition's records from the store: chunks for fetches, lookups by timestamp, and what a
// replica needs to compare its log with the tier or to begin at the tier's end. tier.ts passes those calls on to it.
//
// The partition's manifest lists its runs, which are stored ranges of batches, and each run's index divides it into
// chunks. A read finds the runs for its offsets, and then uses partition/run-reader.ts and chunk-cache.ts.
//
// Owner: the tier thread, with one instance for all partitions. A read never waits for a change of the manifest.
//
// A read first uses the manifest that this node has seen last, which saves a request. That is safe because objects
// never change and their names are never reused: an outdated manifest can lack an offset or name a removed object, and
// either makes the read fail. It is then tried once more with a fresh manifest.

import pLimit from 'p-limit'
import type { Native } from '../../../base/native/contract.ts'
import { fingerprintOf } from '../../../base/wire/batch-fingerprint.ts'
import type { ProducerSeed } from '../../../storage/log/producers/producer-state.ts'
import type { TimedOffset } from '../../../storage/log/read/record-search.ts'
import type { ChunkCache, ChunkRequest } from './chunk-cache.ts'
import type { Evicted, LoadedChunk, Place } from './contract.ts'
import type { Manifest, Run } from './format/manifest.ts'
import type { DamageMarks } from './partition/damage-marks.ts'
import type { PartitionFolder } from './partition/partition-folder.ts'
import type { LocatedChunk, RunReader } from './partition/run-reader.ts'

/**
 * This many chunks are loaded beyond the requested one. A shard also requests the chunk after its consumer's current
 * one, so a consumer that reads in order has four ahead. More would hide a slower store, but each consumer would take
 * more of the cache. The number was chosen, not measured.
 */
const CHUNKS_AHEAD = 3

/** Each search has one chunk in memory, outside the cache. The limit bounds that, and was chosen, not measured. */
const SEARCHES_AT_ONCE = 8

export interface EvictedReadsOptions {
  readonly cache: ChunkCache
  readonly marks: DamageMarks
  readonly scanFile: Native['scanFile']
  partitionAt(place: Place): { readonly folder: PartitionFolder; readonly reader: RunReader }
}

/** One attempt at a read works with these runs. */
interface ReadableRuns {
  readonly reader: RunReader
  readonly allRuns: readonly Run[]
  /** The runs that begin before the end of the requested offsets. */
  readonly runsUpToEnd: readonly Run[]
}

/** The public methods are those of `TierApi`, and are described there. */
export class EvictedReads {
  readonly #options: EvictedReadsOptions
  readonly #searches = pLimit(SEARCHES_AT_ONCE)

  constructor(options: EvictedReadsOptions) {
    this.#options = options
  }

  chunk(place: Place, evicted: Evicted, readsAhead: boolean): Promise<LoadedChunk> {
    return this.#read(place, evicted, async ({ reader, allRuns }) => {
      const chunks = reader.chunks(allRuns, evicted.from)
      const located = await requireFirstChunk(chunks, evicted)
      return this.#takeChunk(reader, located, evicted, readsAhead ? chunks : null)
    })
  }

  nextChunk(place: Place, evicted: Evicted): Promise<LoadedChunk | null> {
    return this.#read(place, evicted, async ({ reader, allRuns }) => {
      const chunks = reader.chunks(allRuns, evicted.from)
      const located = await requireFirstChunk(chunks, evicted)

      // Once the cache has accepted the chunk this way, taking it cannot wait for room.
      const hasSpareRoom = this.#options.cache.readAhead(this.#requestFor(reader, located))
      return hasSpareRoom ? this.#takeChunk(reader, located, evicted, chunks) : null
    })
  }

  findTime(place: Place, evicted: Evicted, timestamp: number | null): Promise<TimedOffset | null> {
    const search = ({ reader, runsUpToEnd }: ReadableRuns) => {
      if (timestamp === null) return reader.findLargest(runsUpToEnd, evicted.from)
      return reader.findTime(runsUpToEnd, evicted.from, timestamp)
    }
    return this.#searches(() => this.#read(place, evicted, search))
  }

  fingerprintAt(place: Place, offset: number): Promise<number | null> {
    const search = async ({ reader, runsUpToEnd }: ReadableRuns) => {
      const { value: firstBatch } = await reader.batches(runsUpToEnd, offset).next()
      return firstBatch ? fingerprintOf(firstBatch.view, offset) : null
    }
    return this.#searches(() => this.#read(place, { from: offset, to: offset + 1 }, search))
  }

  producersAt(place: Place, offset: number): Promise<ProducerSeed> {
    return this.#read(place, { from: offset - 1, to: offset }, async ({ reader, runsUpToEnd }) => {
      // Compaction may have merged that run with its successor since the caller read the manifest.
      const lastRun = runsUpToEnd.at(-1)
      if (lastRun?.endOffset !== offset) throw new Error(`no run ends at offset ${offset} any more`)

      const { producers, forgottenProducers } = await reader.indexOf(lastRun)
      return { producers, forgottenProducers }
    })
  }

  /**
   * Calls `readRuns` with the last seen manifest, and after any failure once more with a fresh one. If the second
   * attempt finds damage, the run is marked, so that the partition's leader learns of it.
   */
  async #read<Result>(
    place: Place,
    wanted: Evicted,
    readRuns: (runs: ReadableRuns) => Promise<Result>,
  ): Promise<Result> {
    const { folder, reader } = this.#options.partitionAt(place)

    const attempt = async (manifest: Manifest | undefined) => {
      if (manifest === undefined || wanted.from < manifest.startOffset || wanted.to > manifest.endOffset) {
        throw new Error(`${folder.path} lacks some of the offsets from ${wanted.from} to ${wanted.to - 1}`)
      }
      const runsUpToEnd = manifest.runs.filter((run) => run.baseOffset < wanted.to)
      return readRuns({ reader, allRuns: manifest.runs, runsUpToEnd })
    }
    const attemptWithFreshManifest = async () => {
      const revision = await folder.readManifest()
      return attempt(revision?.manifest)
    }

    return attempt(folder.lastSeen?.manifest)
      .catch(attemptWithFreshManifest)
      .catch((error) => this.#options.marks.markAndRethrow(folder, error))
  }

  /** Gets the chunk from the cache. If `followingChunks` is given, the first of those begin to load meanwhile. */
  async #takeChunk(
    reader: RunReader,
    located: LocatedChunk,
    evicted: Evicted,
    followingChunks: AsyncIterable<LocatedChunk> | null,
  ): Promise<LoadedChunk> {
    // The requested chunk is asked for first, so that reading ahead cannot take its room.
    const loading = this.#options.cache.take(this.#requestFor(reader, located))
    if (followingChunks !== null && located.endOffset < evicted.to) {
      // A failure is ignored here. If it lasts, it is reported when the consumer gets to that chunk.
      this.#readAhead(reader, followingChunks, evicted.to).catch(() => undefined)
    }

    const cached = await loading
    const aborted = located.index.aborted.filter(
      ({ firstOffset, lastOffset }) => firstOffset < located.endOffset && lastOffset >= evicted.from,
    )
    return { ...cached, aborted }
  }

  /** It stops at `endOffset`, because the replica has the later records on its own disk. */
  async #readAhead(reader: RunReader, chunks: AsyncIterable<LocatedChunk>, endOffset: number): Promise<void> {
    let chunkCount = 0
    for await (const located of chunks) {
      const hasSpareRoom = this.#options.cache.readAhead(this.#requestFor(reader, located))
      chunkCount++
      if (!hasSpareRoom || located.endOffset >= endOffset || chunkCount === CHUNKS_AHEAD) return
    }
  }

  #requestFor(reader: RunReader, located: LocatedChunk): ChunkRequest {
    const { scanFile } = this.#options
    const { run, chunk, endOffset } = located
    return {
      // A run's name is unique across partitions. The end offset tells its chunks apart, and changes with a truncation.
      key: `${run.name} ${endOffset}`,
      length: chunk.length,
      endOffset,
      position: chunk.position,
      // Only the add-on checks a chunk in its file. Without it, the chunk is copied as from any other store.
      openLocal: () => (scanFile === null ? undefined : reader.openLocal(located)),
      scan: ({ descriptor }) => reader.readVerified(located, () => scanFile!(descriptor, chunk.position, chunk.length)),
      download: () => reader.download(located),
    }
  }
}

/** Takes the first chunk from the generator, and leaves it open for the following ones. */
async function requireFirstChunk(chunks: AsyncGenerator<LocatedChunk, void>, evicted: Evicted): Promise<LocatedChunk> {
  const { value: located } = await chunks.next()
  if (located === undefined) throw new Error(`the tier has no batch from offset ${evicted.from} on`)
  return located
}
