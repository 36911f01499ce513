// Compacts the records that a partition has in the store. They lie in runs, which are stored ranges of batches, and
// which play the part that segments play in Kafka's log cleaner. The rules for a batch are those of the local cleaner.
//
// A pass has three steps:
// 1. It reads the dirty records, and maps each key to its latest offset.
// 2. It rewrites the runs from the oldest on, in groups of about a segment's size. One manifest write swaps each group.
// 3. It advances the manifest's clean offset.
//
// Thread: the tier's. The leader's shard decides when a pass is due (features/tier/shard/plans.ts), and tier.ts starts
// it. A pass may take hours. Uploads go on meanwhile, because only its manifest writes enter the partition's change
// queue.
//
// Invariants:
// - Only this pass removes the tombstones and transaction markers of a tiered topic. The local cleaner cannot see the
//   older values in the tier, which would come back without their tombstone.
// - Groups are swapped oldest first. So a pass that stops halfway never leaves a value whose tombstone is gone.
// - A run that a repair has left incomplete keeps its offsets and its `isPartial`. The replicas that still have all its
//   records keep them only because of that flag, and only if the whole run is on their disk.

import { isUndecodable } from '../../../../base/compression/record-batches.ts'
import {
  batchBaseOffset,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchProducerId,
} from '../../../../base/wire/record-batch.ts'
import { RecordCursor } from '../../../../base/wire/record-cursor.ts'
import { BatchCleaner, type CleaningRules } from '../../../../storage/cleaner/batch-cleaner.ts'
import { type CleaningMemory, mapKeys, newOffsetMap } from '../../../../storage/cleaner/clean-log.ts'
import type { KeyHash } from '../../../../storage/cleaner/key-hash.ts'
import { type MovedKeys, withoutMovedKeys } from '../../../../storage/log/key-drop.ts'
import { type Run, replacing } from '../format/manifest.ts'
import { isAborted, type RunIndex } from '../format/run-index.ts'
import type { RunReader } from './run-reader.ts'
import { RunWriter, type Transfers } from './run-writer.ts'
import type { NewRunName } from './sweeper.ts'
import type { Leader, TierWriter } from './tier-writer.ts'

/** The shard's description of one pass. */
export interface Compaction {
  /** The runs that end at this offset or earlier are compacted. */
  readonly endOffset: number
  /** Tombstones and markers from this offset on stay however old they are, since a replica or a group may need them. */
  readonly keptOffset: number
  /** The wall-clock time by which tombstones and markers expire. */
  readonly timeMs: number
  /** The topic's `delete.retention.ms`, or null while no tombstone or marker may begin to expire. */
  readonly deleteRetentionMs: number | null
  /** Adjacent runs are merged into one as long as their sizes before compaction add up to at most this. */
  readonly groupBytes: number
  /** The pass only drops these keys of a grown topic. It maps no key, and leaves the clean offset where it is. */
  readonly movedKeys?: MovedKeys
}

/** The size and the load factor of the offset map. */
export type CompactionMemory = Pick<CleaningMemory, 'mapBytes' | 'mapLoadFactor'>

export interface CompactionContext {
  readonly writer: TierWriter
  readonly reader: RunReader
  readonly transfers: Transfers
  readonly hash: KeyHash
  readonly memory: CompactionMemory
}

/** `map` has the latest offset of each key among the dirty records before `mappedEndOffset`. */
type MappedKeys = Pick<CleaningRules, 'map' | 'mappedEndOffset'>

/** A batch that its producer has spoiled. Its keys are unknown, so no pass can go beyond it. */
export interface BadBatch {
  readonly lastOffset: number
  readonly reason: string
}

class BadBatchError extends Error {
  readonly batch: BadBatch

  constructor(batch: BadBatch) {
    super(batch.reason)
    this.batch = batch
  }
}

/**
 * Carries out one pass, and resolves to the batch that has ended it, or to null. If it ends early or rejects, the
 * groups that were swapped until then stay compacted.
 */
export function compactRuns(leader: Leader, job: Compaction, context: CompactionContext): Promise<BadBatch | null> {
  return runPass(leader, job, context).then(
    () => null,
    (error) => (error instanceof BadBatchError ? error.batch : Promise.reject(error)),
  )
}

function decoding<Result>(batch: DataView, decode: () => Result): Result {
  try {
    return decode()
  } catch (error) {
    throw isUndecodable(error)
      ? new BadBatchError({ lastOffset: batchLastOffset(batch, 0), reason: error.message })
      : error
  }
}

async function runPass(leader: Leader, job: Compaction, context: CompactionContext): Promise<void> {
  const { writer } = context

  // This change alters no run. It gets the current manifest, and stops a fenced leader before it downloads anything.
  const initial = await writer.change(leader, async (manifest) => manifest)
  const cleanableRuns = initial.runs.filter((run) => run.endOffset <= job.endOffset)
  const dirtyOffset = job.movedKeys ? job.endOffset : Math.max(initial.cleanOffset, initial.startOffset)

  const mappedKeys = await mapDirtyKeys(cleanableRuns, dirtyOffset, job.endOffset, context)
  const { mappedEndOffset } = mappedKeys
  const mappedRuns = cleanableRuns.filter((run) => run.baseOffset < mappedEndOffset)

  const rewriter = new GroupRewriter(job, mappedKeys, context)
  for (const group of groupBySize(mappedRuns, job.groupBytes)) {
    await writer.sweeper.protectUploads(leader.leaderEpoch, async (newRunName) => {
      const newRun = await rewriter.rewrite(group, newRunName)
      if (newRun !== null) await writer.change(leader, async (manifest) => replacing(manifest, group, [newRun]))
    })
  }

  if (job.movedKeys) return
  await writer.change(leader, async (manifest) => ({
    ...manifest,
    cleanOffset: Math.min(mappedEndOffset, manifest.endOffset),
  }))
}

/** If the map fills up before `endOffset`, the pass ends there, and a later one continues. */
async function mapDirtyKeys(
  runs: readonly Run[],
  dirtyOffset: number,
  endOffset: number,
  context: CompactionContext,
): Promise<MappedKeys> {
  const cursor = new RecordCursor()
  const map = newOffsetMap({ dirtyOffset, endOffset }, context)

  for await (const { batch, view, index } of context.reader.batches(runs, dirtyOffset)) {
    if (batchIsControl(view, 0)) continue

    // An aborted record must not supersede the committed value of its key.
    const baseOffset = batchBaseOffset(view, 0)
    if (batchIsTransactional(view, 0) && isAborted(index, batchProducerId(view, 0), baseOffset)) continue

    const fullAtOffset = decoding(view, () => mapKeys(map, batch, view, 0, dirtyOffset, cursor))
    if (fullAtOffset !== null) return { map, mappedEndOffset: Math.max(fullAtOffset, baseOffset) }
  }
  return { map, mappedEndOffset: endOffset }
}

/**
 * Divides the runs into groups of adjacent ones with at most `bytesMax`. A larger run forms a group of its own, and so
 * does an incomplete one.
 */
function groupBySize(runs: readonly Run[], bytesMax: number): Run[][] {
  const groups: Run[][] = []
  let groupBytes = 0
  for (const run of runs) {
    const lastGroup = groups.at(-1)
    const mustStayApart = run.isPartial || lastGroup?.at(-1)?.isPartial
    if (lastGroup === undefined || mustStayApart || groupBytes + run.bytes > bytesMax) {
      groups.push([run])
      groupBytes = run.bytes
    } else {
      lastGroup.push(run)
      groupBytes += run.bytes
    }
  }
  return groups
}

/** Rewrites the groups of one pass. They must come in order, because the cleaner follows transactions across them. */
class GroupRewriter {
  readonly #context: CompactionContext
  readonly #groupBytes: number
  readonly #cleaner: BatchCleaner
  /** The index of the run whose batch is being cleaned. The cleaner looks up aborted transactions in it. */
  #currentIndex: Pick<RunIndex, 'aborted'> = { aborted: [] }

  constructor(job: Compaction, { map, mappedEndOffset }: MappedKeys, context: CompactionContext) {
    this.#context = context
    this.#groupBytes = job.groupBytes
    this.#cleaner = new BatchCleaner({
      map,
      mappedEndOffset,
      endOffset: job.endOffset,
      timeMs: job.timeMs,
      deleteRetentionMs: job.deleteRetentionMs,
      keepsTombstones: false,
      filter: job.movedKeys && withoutMovedKeys(job.movedKeys),
      crc32c: context.transfers.crc32c,
      // The local cleaner keeps each producer's last batch, even if it is empty, so that the producer state can be
      // rebuilt. Here each run's index has that state, so no batch has to stay for it.
      producers: null,
      aborted: { has: (producerId, offset) => isAborted(this.#currentIndex, producerId, offset) },
      hold: { keeps: (offset) => offset >= job.keptOffset },
    })
  }

  /**
   * Uploads what is left of the group as one new run. Resolves to null if the group is a single run in which nothing
   * changes. To save that upload, a single run is rewritten only once its first changed batch has turned up.
   */
  async rewrite(group: readonly Run[], newRunName: NewRunName): Promise<Run | null> {
    const { writer, reader, transfers } = this.#context
    const { baseOffset } = group[0]!
    const lastRun = group.at(-1)!
    const beginOutput = () => new RunWriter(writer.folder, newRunName(baseOffset), transfers, this.#groupBytes)

    let output = group.length > 1 ? beginOutput() : null
    for await (const { batch, view, index } of reader.batches(group, 0)) {
      // The cleaner returns the batch itself if it is unchanged, and null if nothing of it remains.
      this.#currentIndex = index
      const cleaned = decoding(view, () => this.#cleaner.clean(batch))

      if (output === null && cleaned !== batch) {
        output = beginOutput()
        await this.#copyBatchesBefore(batchBaseOffset(view, 0), lastRun, output)
      }
      if (output !== null && cleaned !== null) await output.add(cleaned)
    }
    if (output === null) return null

    // The new index lists no aborted transactions. Their records are gone, and their markers may be gone too. A
    // consumer that is told of such a transaction but never sees its marker would drop the producer's later records.
    const { producers, forgottenProducers } = await reader.indexOf(lastRun)
    const { endOffset, writtenMs } = lastRun
    const newRun = await output.finish(
      { baseOffset, endOffset, writtenMs },
      { aborted: [], producers, forgottenProducers },
    )
    const { isPartial, lostOffsets } = lastRun
    return { ...newRun, ...(isPartial && { isPartial }), ...(lostOffsets && { lostOffsets }) }
  }

  /** The unchanged batches before the first change were not kept in memory, so they are downloaded again. */
  async #copyBatchesBefore(endOffset: number, run: Run, output: RunWriter): Promise<void> {
    for await (const { batch } of this.#context.reader.batches([{ ...run, endOffset }], 0)) await output.add(batch)
  }
}
