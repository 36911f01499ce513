// Plays the driver of a share partition, step by step. Ranges are written as text: `0-4x2` is the second delivery of
// five.
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type {
  AcknowledgementBatch,
  AcquiredRecords,
  OffsetRange,
  RecordFacts,
  ShareSettings,
  StateBatch,
  StateWrite,
} from '../../../src/groups/share/contract.ts'
import { SharePartition } from '../../../src/groups/share/share-partition.ts'
import { StateBatches } from '../../../src/groups/share/state-batches.ts'

export const DEFAULTS: ShareSettings = {
  lockMs: 30_000,
  deliveryCountLimit: 5,
  recordLocksMax: 2000,
  openRecordsMax: 4_000_000,
  retryBackoffMs: 0,
  retryBackoffMsMax: 60_000,
  isOrderedByKey: false,
  delayMsMax: 0,
  hasDeadLetters: false,
  storesArchiving: false,
}
const STATE_NAMES: Record<number, string> = { 0: 'available', 2: 'acknowledged', 3: 'archiving', 4: 'archived' }

export interface Setup extends Partial<ShareSettings>, Partial<RecordFacts> {
  /** The log's batches, such as `0-4 5-9`. */
  log: string
  startOffset?: number
  stateBatches?: readonly (Omit<StateBatch, 'retryAtMs'> & Partial<StateBatch>)[]
  isExtended?: boolean
}

export function rangesOf(text: string): OffsetRange[] {
  return text.split(' ').map((range) => {
    const [firstOffset, lastOffset = firstOffset] = range.split('-').map(Number)
    return { firstOffset: firstOffset!, lastOffset: lastOffset! }
  })
}

export function textOf({ firstOffset, lastOffset, deliveryCount }: AcquiredRecords): string {
  return `${firstOffset}${lastOffset > firstOffset ? `-${lastOffset}` : ''}${deliveryCount > 1 ? `x${deliveryCount}` : ''}`
}

export class History {
  readonly partition: SharePartition
  settings: ShareSettings
  log: OffsetRange[]
  /** The errors of the acknowledgements, in the order of their responses. */
  readonly responses: number[] = []
  lastWrite: StateWrite | null = null
  readonly #facts: RecordFacts

  constructor({
    log,
    startOffset = 0,
    stateBatches = [],
    isExtended = true,
    keyOf = () => Number.NaN,
    dueMsOf = () => 0,
    ...settings
  }: Setup) {
    this.settings = { ...DEFAULTS, ...settings }
    this.log = rangesOf(log)
    this.#facts = { keyOf, dueMsOf }
    const batches = new StateBatches().merge(
      stateBatches.map((each) => ({ retryAtMs: 0, ...each })),
      startOffset,
    )
    this.partition = new SharePartition({ startOffset, batches, isExtended }, this.settings)
  }

  at(nowMs: number, wallMs = nowMs): this {
    this.partition.begin(nowMs, wallMs, this.settings)
    return this
  }

  fetch(member: string, recordsMax = 500, isExact = false, batchSize = 0): string {
    const acquisition = this.partition.acquire(member, recordsMax, isExact, batchSize)
    for (let offset = acquisition.next(); offset >= 0; offset = acquisition.next()) {
      const batch = this.log.find(({ lastOffset }) => lastOffset >= offset)
      if (batch === undefined) break
      acquisition.take(batch, acquisition.needsFacts(batch) ? this.#facts : null)
    }
    return acquisition.acquired.map(textOf).join(' ')
  }

  /** Returns the error, or undefined if the response waits for a write. */
  send(member: string, batches: AcknowledgementBatch[]): number | undefined {
    const before = this.responses.length
    this.partition.acknowledge(member, batches, (error) => this.responses.push(error))
    return this.responses[before]
  }

  acknowledge(member: string, type: keyof typeof AcknowledgeType, ranges: string): number | undefined {
    const acknowledgeTypes = [AcknowledgeType[type]]
    return this.send(
      member,
      rangesOf(ranges).map((range) => ({ ...range, acknowledgeTypes })),
    )
  }

  /** Takes the next write, and returns it as text. */
  write(): string | null {
    this.lastWrite = this.partition.takeWrite()
    if (this.lastWrite === null) return null
    const { startOffset, stateBatches } = this.lastWrite
    return [
      `start ${startOffset}`,
      ...stateBatches.map((each) => `${textOf(each)} ${STATE_NAMES[each.deliveryState]}`),
    ].join(', ')
  }

  commit(error: number = ErrorCode.None): string | null {
    const text = this.write()
    if (text !== null) this.partition.onWritten(error)
    return text
  }

  fail(): string | null {
    return this.commit(ErrorCode.CoordinatorNotAvailable)
  }

  /** Acknowledges, and commits that. */
  settle(member: string, type: keyof typeof AcknowledgeType, ranges: string): string | null {
    const error = this.acknowledge(member, type, ranges)
    if (error !== undefined) throw new Error(`the acknowledgement got error ${error} at once`)
    return this.commit()
  }
}
