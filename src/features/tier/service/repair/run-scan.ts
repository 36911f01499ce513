// Finds out what is left of one run (a stored range of batches) from its objects alone, without trusting the manifest:
// which offsets and leader epochs it has, which records are lost, and which transactions must stay hidden.
//
// survey.ts scans each run that has failed its check, and each that the manifest does not list. That happens in the
// `millrace tier` commands. A scan reads the whole run, and changes nothing in the store.
//
// Invariant: a repair never exposes an aborted record. If the index with the aborted transactions is lost, only the
// markers can tell an outcome. A transaction whose marker is not seen is treated as aborted, and reported as a loss.

import {
  batchBaseOffset,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchLeaderEpoch,
  batchProducerId,
} from '../../../../base/wire/record-batch.ts'
import { isAbortMarker } from '../../../../client/fetched-batches.ts'
import type { EpochStarts } from '../../../../storage/log/tier-state.ts'
import { Damaged, damageOf } from '../format/documents.ts'
import type { Aborted, RunIndex } from '../format/run-index.ts'
import type { ObjectGroup } from '../partition/partition-folder.ts'
import type { BatchWithView } from '../partition/run-checker.ts'
import type { Span } from '../partition/tier-writer.ts'
import { type ScannedPartition, survivingBatches } from './surviving-batches.ts'

/** A range of offsets in which records are lost. Its end is Infinity if the loss reaches the end of the run. */
export interface Loss extends Span {
  readonly cause: string
}

export interface RunScan extends ObjectGroup {
  /** It is null if the index is missing or corrupt. */
  readonly index: RunIndex | null
  /** Without an index, this is the end of the last intact batch, and the run may have gone further. */
  readonly endOffset: number
  /** The leader epochs of the intact batches. */
  readonly epochs: EpochStarts
  readonly intactBatchCount: number
  /** The first damage that was found. It need not have cost a record, for example if it is that of the index. */
  readonly damage: Damaged | null
  readonly losses: readonly Loss[]
  /** The transactions that were aborted, or whose outcome is unknown. A repair leaves their records out. */
  readonly hiddenTransactions: readonly Aborted[]
}

export async function scanRun(group: ObjectGroup, partition: ScannedPartition): Promise<RunScan> {
  const indexOrDamage = await partition.folder.readDocument<RunIndex>(group.name, 'index').catch(damageOf)
  const scanner = new RunScanner(group, indexOrDamage)

  for await (const batchOrDamage of survivingBatches(group, scanner.index, partition)) {
    if (batchOrDamage instanceof Damaged) scanner.onDamage(batchOrDamage)
    else scanner.onBatch(batchOrDamage)
  }
  return scanner.finish()
}

/** Builds a `RunScan` from the batches and the damage of one run, which it is given in the order of their offsets. */
class RunScanner {
  /** One of `index` and `#indexDamage` is null. */
  readonly index: RunIndex | null
  readonly #indexDamage: Damaged | null
  readonly #group: ObjectGroup
  readonly #epochs: [epoch: number, startOffset: number][] = []
  readonly #losses: Loss[] = []
  readonly #hiddenTransactions: Aborted[]
  /** The first offset of each open transaction, by producer id. It stays empty if there is an index. */
  readonly #openTransactions = new Map<number, number>()
  /** The offset after the last intact batch. */
  #nextOffset: number
  #intactBatchCount = 0
  #firstDamage: Damaged | null
  /** The first damage since the last intact batch. Only the next intact batch shows where its loss ends. */
  #pendingDamage: Damaged | null = null

  constructor(group: ObjectGroup, indexOrDamage: RunIndex | Damaged) {
    this.index = indexOrDamage instanceof Damaged ? null : indexOrDamage
    this.#indexDamage = indexOrDamage instanceof Damaged ? indexOrDamage : null
    this.#group = group
    this.#hiddenTransactions = [...(this.index?.aborted ?? [])]
    this.#nextOffset = group.baseOffset
    this.#firstDamage = this.#indexDamage
  }

  onDamage(damage: Damaged): void {
    this.#firstDamage ??= damage
    this.#pendingDamage ??= damage
    // The markers of the open transactions may be among the lost batches.
    this.#giveUpOpenTransactions()
  }

  onBatch({ batch, view }: BatchWithView): void {
    const baseOffset = batchBaseOffset(view, 0)
    if (this.#pendingDamage !== null) {
      this.#losses.push({ baseOffset: this.#nextOffset, endOffset: baseOffset, cause: this.#pendingDamage.message })
      this.#pendingDamage = null
    }

    const epoch = batchLeaderEpoch(view, 0)
    const lastEpoch = this.#epochs.at(-1)?.[0] ?? -1
    if (epoch > lastEpoch) this.#epochs.push([epoch, baseOffset])

    this.#intactBatchCount++
    this.#nextOffset = batchLastOffset(view, 0) + 1
    if (this.index === null && batchIsTransactional(view, 0)) this.#followTransaction(batch, view)
  }

  finish(): RunScan {
    this.#giveUpOpenTransactions()

    // Without the index nothing says where the run ended, so whatever followed the last intact batch counts as lost.
    const trailingDamage = this.#pendingDamage ?? this.#indexDamage
    if (trailingDamage !== null) {
      const cause = trailingDamage.message
      this.#losses.push({ baseOffset: this.#nextOffset, endOffset: Number.POSITIVE_INFINITY, cause })
    }

    const { index } = this
    return {
      ...this.#group,
      index,
      // The index of an earlier release has no `endOffset`.
      endOffset: index?.endOffset ?? index?.chunks.at(-1)?.endOffset ?? this.#nextOffset,
      epochs: this.#epochs,
      intactBatchCount: this.#intactBatchCount,
      damage: this.#firstDamage,
      losses: this.#losses,
      hiddenTransactions: this.#hiddenTransactions,
    }
  }

  #followTransaction(batch: Uint8Array, view: DataView): void {
    const producerId = batchProducerId(view, 0)
    const baseOffset = batchBaseOffset(view, 0)
    const firstOffset = this.#openTransactions.get(producerId)

    if (!batchIsControl(view, 0)) {
      if (firstOffset === undefined) this.#openTransactions.set(producerId, baseOffset)
      return
    }

    // A marker whose transaction has no open records in this run hides nothing here.
    if (firstOffset === undefined) return
    this.#openTransactions.delete(producerId)
    if (isAbortMarker(batch, view)) this.#hiddenTransactions.push({ producerId, firstOffset, lastOffset: baseOffset })
  }

  #giveUpOpenTransactions(): void {
    // With an index, the outcomes are known, and no transaction is followed.
    if (this.#indexDamage === null) return

    for (const [producerId, firstOffset] of this.#openTransactions) {
      this.#hiddenTransactions.push({ producerId, firstOffset, lastOffset: this.#nextOffset - 1 })
      this.#losses.push({
        baseOffset: firstOffset,
        endOffset: this.#nextOffset,
        cause: `${this.#indexDamage.message}, so the outcome of a transaction of producer ${producerId} is unknown`,
      })
    }
    this.#openTransactions.clear()
  }
}
