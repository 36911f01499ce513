// Reads what is left of a run from its objects alone.

import type { Crc32c } from '../../../base/lib/crc32c.ts'
import {
  batchBaseOffset,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchLeaderEpoch,
  batchProducerId,
} from '../../../base/wire/record-batch.ts'
import { isAbortMarker } from '../../../client/fetched-batches.ts'
import { batchesIn } from '../../../client/records.ts'
import type { EpochStarts } from '../../../storage/log/tier-state.ts'
import { Damaged, damageOf } from '../format/documents.ts'
import type { Aborted, RunIndex } from '../format/run-index.ts'
import { logNumberOf, type ManifestObject, type Named } from '../partition/manifest-object.ts'
import { intactBatchesIn } from '../partition/run-checker.ts'
import { Indexes, RunReader } from '../partition/run-reader.ts'
import { UNPACED } from '../partition/run-writer.ts'

export interface Source {
  readonly object: ManifestObject
  readonly crc32c: Crc32c
  /** Compaction may have removed offsets. */
  readonly hasGaps: boolean
}

export interface Loss {
  readonly from: number
  readonly to: number
  readonly cause: string
}

export interface Scan extends Named {
  readonly index: RunIndex | null
  /** Without an index, the run may have gone further. */
  readonly endOffset: number
  readonly epochs: EpochStarts
  /** The number of intact batches. */
  readonly batches: number
  /** The first damage, which need not have cost a record. */
  readonly damage: Damaged | null
  readonly losses: readonly Loss[]
  /** The transactions that were aborted, or whose outcome is unknown. */
  readonly hidden: readonly Aborted[]
}

export async function scanRun(named: Named, source: Source): Promise<Scan> {
  const found = await source.object.document<RunIndex>(named.name, 'index').catch(damageOf)
  const [index, indexDamage] = found instanceof Damaged ? [null, found] : [found, null]
  const epochs = [] as [number, number][]
  const losses = [] as Loss[]
  const hidden = [...(index?.aborted ?? [])]
  /**
   * Without the index only markers tell an outcome. This has the first offset of each open transaction, by producer.
   */
  const open = new Map<number, number>()
  let next = named.baseOffset
  let damage = indexDamage
  let pending = null as Damaged | null
  let batches = 0
  const giveUpOpen = () => {
    for (const [producerId, from] of open) {
      hidden.push({ producerId, firstOffset: from, lastOffset: next - 1 })
      losses.push({
        from,
        to: next,
        cause: `${indexDamage!.message}, so the outcome of a transaction of producer ${producerId} is unknown`,
      })
    }
    open.clear()
  }
  for await (const item of batchesLeft(named, index, source)) {
    if (item instanceof Damaged) {
      damage ??= item
      pending ??= item
      giveUpOpen()
      continue
    }
    const { batch, view } = item
    const first = batchBaseOffset(view, 0)
    const epoch = batchLeaderEpoch(view, 0)
    const producerId = batchProducerId(view, 0)
    if (pending !== null) losses.push({ from: next, to: first, cause: pending.message })
    if (epoch > (epochs.at(-1)?.[0] ?? -1)) epochs.push([epoch, first])
    pending = null
    batches++
    next = batchLastOffset(view, 0) + 1
    if (index !== null || !batchIsTransactional(view, 0)) continue
    const firstOffset = open.get(producerId) ?? first
    if (!batchIsControl(view, 0)) open.set(producerId, firstOffset)
    else if (open.delete(producerId) && isAbortMarker(batch, view))
      hidden.push({ producerId, firstOffset, lastOffset: first })
  }
  giveUpOpen()
  pending ??= indexDamage
  if (pending !== null) losses.push({ from: next, to: Number.POSITIVE_INFINITY, cause: pending.message })
  const endOffset = index?.endOffset ?? index?.chunks.at(-1)?.endOffset ?? next
  return { ...named, index, endOffset, epochs, batches, damage, losses, hidden }
}

/** Yields the intact batches in order, and the damage wherever some are missing. */
export async function* batchesLeft(named: Named, index: RunIndex | null, source: Source) {
  if (index === null) return yield* batchesWithoutIndex(named, source)
  const reader = new RunReader(source.object, new Indexes(), { crc32c: source.crc32c, pace: UNPACED })
  for (const chunk of index.chunks) {
    const bytes = await reader.download({ run: named, chunk }).catch(damageOf)
    yield* bytes instanceof Damaged ? [bytes] : batchesIn(bytes)
  }
}

async function* batchesWithoutIndex(
  { name, logs, baseOffset, leaderEpoch }: Named,
  { object, crc32c, hasGaps }: Source,
) {
  let next = baseOffset
  let mayJump = hasGaps
  for (const [i, key] of logs.entries()) {
    const expected = object.keyOf(name, `${i === 0 ? 0 : logNumberOf(logs[i - 1]!) + 1}.log`)
    if (key !== expected) {
      mayJump = true
      yield new Damaged(expected, 'is missing')
    }
    let { batches, isWhole } = intactBatchesIn((await object.store.get(key))?.bytes ?? new Uint8Array(0), crc32c)
    for (const each of batches) {
      // A batch's CRC covers neither its offset nor its leader epoch.
      const first = batchBaseOffset(each.view, 0)
      if (first < next || (first > next && !mayJump) || batchLeaderEpoch(each.view, 0) > leaderEpoch) {
        isWhole = false
        break
      }
      next = batchLastOffset(each.view, 0) + 1
      mayJump = hasGaps
      yield each
    }
    mayJump ||= !isWhole
    if (!isWhole) yield new Damaged(key, 'is corrupt')
  }
}
