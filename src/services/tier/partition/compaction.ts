// Compacts the runs of a partition, from the oldest on, with the rules of the local cleaner. One manifest write swaps
// each group. Uploads go on meanwhile, because only that write takes a turn.
//
// Only this pass removes the tombstones and markers of a tiered topic: the local cleaner cannot see the older values in
// the tier.

import {
  batchBaseOffset,
  batchIsControl,
  batchIsTransactional,
  batchProducerId,
} from '../../../base/wire/record-batch.ts'
import { RecordCursor } from '../../../base/wire/record-cursor.ts'
import { BatchCleaner, type CleaningRules } from '../../../storage/cleaner/batch-cleaner.ts'
import { type CleaningMemory, mapKeys, newOffsetMap } from '../../../storage/cleaner/clean-log.ts'
import type { KeyHash } from '../../../storage/cleaner/key-hash.ts'
import { type Run, replacing } from '../format/manifest.ts'
import { isAborted, type RunIndex } from '../format/run-index.ts'
import type { RunReader } from './run-reader.ts'
import { RunWriter, type Transfers } from './run-writer.ts'
import type { Leader, TierWriter } from './tier-writer.ts'

export interface Compaction {
  /** The runs that end here or earlier are compacted. */
  readonly endOffset: number
  /** Tombstones and markers from this offset on stay, however old. */
  readonly keptOffset: number
  readonly timeMs: number
  readonly deleteRetentionMs: number
  /** Adjacent runs are merged up to this size. */
  readonly groupBytes: number
}

export interface CompactionWorld {
  readonly writer: TierWriter
  readonly reader: RunReader
  readonly transfers: Transfers
  readonly hash: KeyHash
  readonly memory: Pick<CleaningMemory, 'mapBytes' | 'mapLoadFactor'>
}

export async function compactRuns(leader: Leader, job: Compaction, world: CompactionWorld): Promise<void> {
  const { writer, reader, transfers } = world
  const before = await writer.change(leader, async (manifest) => manifest)
  const runs = before.runs.filter(({ endOffset }) => endOffset <= job.endOffset)
  const { map, mappedEndOffset } = await mapDirty(
    runs,
    Math.max(before.cleanOffset, before.startOffset),
    job.endOffset,
    world,
  )
  let current: RunIndex
  const rules: CleaningRules = {
    ...job,
    map,
    mappedEndOffset,
    keepsTombstones: false,
    crc32c: transfers.crc32c,
    // The indexes have the producers, so no empty batch has to stay for one.
    producers: new Map(),
    aborted: { has: (producerId, offset) => isAborted(current, producerId, offset) },
    hold: { keeps: (offset) => offset >= job.keptOffset },
  }
  const cleaner = new BatchCleaner(rules)

  /** Resolves to null if a single run stays as it is. */
  async function rewrite(group: readonly Run[], newName: (baseOffset: number) => string): Promise<Run | null> {
    const { baseOffset } = group[0]!
    const last = group.at(-1)!
    const begin = () => new RunWriter(writer.object, newName(baseOffset), transfers, job.groupBytes)
    let output = group.length > 1 ? begin() : null
    for await (const { batch, view, index } of reader.batches(group, 0)) {
      current = index
      const left = cleaner.clean(batch)
      if (output === null && left !== batch) {
        output = begin()
        for await (const kept of reader.batches([{ ...last, endOffset: batchBaseOffset(view, 0) }], 0))
          await output.add(kept.batch)
      }
      if (left !== null) await output?.add(left)
    }
    // No aborted record is left, and an entry whose marker is gone would hide its producer's later records.
    return (
      output?.finish({ ...last, baseOffset }, { aborted: [], producers: (await reader.indexOf(last)).producers }) ??
      null
    )
  }

  for (const group of groupsOf(
    runs.filter(({ baseOffset }) => baseOffset < mappedEndOffset),
    job.groupBytes,
  )) {
    await writer.sweeper.sparing(leader.leaderEpoch, async (newName) => {
      const run = await rewrite(group, newName)
      if (run !== null) await writer.change(leader, async (manifest) => replacing(manifest, group, [run]))
    })
  }
  await writer.change(leader, async (manifest) => ({
    ...manifest,
    cleanOffset: Math.min(mappedEndOffset, manifest.endOffset),
  }))
}

async function mapDirty(runs: readonly Run[], dirtyOffset: number, endOffset: number, world: CompactionWorld) {
  const cursor = new RecordCursor()
  const map = newOffsetMap({ dirtyOffset, endOffset }, world)
  for await (const { batch, view, index } of world.reader.batches(runs, dirtyOffset)) {
    const baseOffset = batchBaseOffset(view, 0)
    if (
      batchIsControl(view, 0) ||
      (batchIsTransactional(view, 0) && isAborted(index, batchProducerId(view, 0), baseOffset))
    )
      continue
    const fullAt = mapKeys(map, batch, view, dirtyOffset, cursor)
    if (fullAt !== null) return { map, mappedEndOffset: Math.max(fullAt, baseOffset) }
  }
  return { map, mappedEndOffset: endOffset }
}

function groupsOf(runs: readonly Run[], bytesMax: number): Run[][] {
  const groups: Run[][] = []
  let bytes = Number.POSITIVE_INFINITY
  for (const run of runs) {
    if (bytes + run.bytes > bytesMax) {
      groups.push([])
      bytes = 0
    }
    groups.at(-1)!.push(run)
    bytes += run.bytes
  }
  return groups
}
