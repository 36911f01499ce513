// Checks what the applications wrote and were told against the final logs.
//
// An application consumes input positions 0, 1, 2 …, one in each transaction, and writes records for each. Its group's
// committed offset is part of the transaction, so each position must be processed exactly once. Records name the
// attempt that they belong to.

import { batchIsControl, batchProducerId } from '../../../src/base/wire/record-batch.ts'
import { RecordCursor } from '../../../src/base/wire/record-cursor.ts'
import { readMarker } from '../../../src/storage/log/producers/transaction-marker.ts'
import type { Partition } from './partitions.ts'

interface Producer {
  readonly producerId: number
  readonly producerEpoch: number
}

/** The fields of a request that name its producers. */
export interface LateRequest extends Partial<Producer> {
  readonly v3AndBelowProducerId?: number
  readonly v3AndBelowProducerEpoch?: number
  readonly markers?: readonly Producer[]
}

/** One attempt to process a position. */
export interface Attempt {
  readonly id: number
  readonly application: number
  readonly position: number
  /** The transaction version that the client uses. */
  readonly version: 1 | 2
  readonly producer: string
  /** By value: whether the partition's leader has acknowledged it. */
  readonly records: Map<string, boolean>
  /** The outcome as far as the client knows it. */
  end: 'open' | 'aborted' | 'unknown' | 'committed'
}

/**
 * Returns the values that read_committed consumers must get from a partition, in order. It uses neither indexes nor
 * stable offsets.
 */
export function committedValues({ batches }: Partition): string[] {
  const ended = new Map<number, boolean>()
  const byOffset: string[][] = []
  const cursor = new RecordCursor()
  for (let i = batches.length - 1; i >= 0; i--) {
    const { bytes, view } = batches[i]!
    const producerId = batchProducerId(view, 0)
    if (batchIsControl(view, 0)) ended.set(producerId, readMarker(bytes, view, 0)!.isCommit)
    else if (ended.get(producerId) === true) byOffset.push(valuesOf(cursor, bytes, view))
  }
  return byOffset.reverse().flat()
}

export function valuesOf(cursor: RecordCursor, bytes: Uint8Array, view: DataView): string[] {
  const values: string[] = []
  cursor.reset(bytes, view, 0, bytes.length)
  while (cursor.next()) {
    const { valueOffset, valueLength } = cursor
    values.push(new TextDecoder().decode(bytes.subarray(valueOffset, valueOffset + valueLength)))
  }
  return values
}

export type Check = (holds: boolean, invariant: () => string) => void

export class Truth {
  readonly attempts: Attempt[] = []
  /** Transactions of version 1 that late requests have mixed with others. */
  mixed = 0
  /** The producers, with their epochs, whose transactions late requests may have mixed. */
  readonly #mixable = new Set<string>()

  /** Notes that a request is handled after its sender has timed out, and may have moved on. */
  mayMix(request: LateRequest): void {
    const { producerId = request.v3AndBelowProducerId, producerEpoch = request.v3AndBelowProducerEpoch } = request
    if (producerId !== undefined) this.#mixable.add(nameOf({ producerId, producerEpoch: producerEpoch! }))
    for (const marker of request.markers ?? []) this.#mixable.add(nameOf(marker))
  }

  begin(application: number, position: number, version: 1 | 2, producer: Producer): Attempt {
    const id = this.attempts.length
    const records = new Map<string, boolean>()
    const attempt: Attempt = { id, application, position, version, producer: nameOf(producer), records, end: 'open' }
    this.attempts.push(attempt)
    return attempt
  }

  /**
   * `visible` has the committed records of all partitions, and `offsets` the committed offset of each application's
   * group.
   */
  check(visible: readonly string[], offsets: readonly number[], check: Check): void {
    const seen = new Set(visible)
    check(seen.size === visible.length, () => `no record is there twice: ${duplicateOf(visible)}`)
    const done = offsets.map(() => [] as number[])
    for (const attempt of this.attempts) {
      const found = [...attempt.records.keys()].filter((value) => seen.has(value))
      if (this.#isCommitted(attempt, found, check)) done[attempt.application]!.push(attempt.position)
    }
    for (const [application, positions] of done.entries()) {
      if (this.attempts.some((attempt) => attempt.application === application && this.#mayBeMixed(attempt))) continue
      const isOnce = positions.length === offsets[application] && positions.every((position, i) => position === i)
      check(
        isOnce,
        () => `application ${application} does each position once: ${positions}, offset ${offsets[application]}`,
      )
    }
  }

  #isCommitted(attempt: Attempt, found: readonly string[], check: Check): boolean {
    const { id, records, end, version } = attempt
    const isWhole = found.length === records.size && end !== 'open' && end !== 'aborted'
    if (isWhole || (found.length === 0 && end !== 'committed')) return isWhole
    const which = () => `attempt ${id} (${end}, version ${version}): ${found.length} of ${records.size} records`
    check(this.#mayBeMixed(attempt), () => `a transaction is there as a whole, or not at all: ${which()}`)
    this.mixed++
    return end === 'committed'
  }

  /**
   * In version 1 a request that comes late cannot be told from one about the next transaction: all have the same epoch.
   */
  #mayBeMixed({ version, producer }: Attempt): boolean {
    return version === 1 && this.#mixable.has(producer)
  }
}

function nameOf({ producerId, producerEpoch }: Producer): string {
  return `${producerId} in epoch ${producerEpoch}`
}

function duplicateOf(values: readonly string[]): string | undefined {
  return values.find((value, i) => values.indexOf(value) !== i)
}
