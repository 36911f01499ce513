// Drives one share partition from its load on, as a shard does. It acts only on requests, responses, appends and
// `deadlineMs`, so a missing timer or wake-up stalls the history.

import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { readState, writeState } from '../../../src/groups/coordinator/share/state-apis.ts'
import type { AcknowledgementBatch, AcquiredRecords } from '../../../src/groups/share/contract.ts'
import type { SharePartition } from '../../../src/groups/share/share-partition.ts'
import { StateBatches } from '../../../src/groups/share/state-batches.ts'
import type { Coordinator } from './coordinator.ts'
import type { Log } from './log.ts'
import { newPartition, recount } from './recount.ts'
import type { Stage } from './stage.ts'
import { type Acknowledged, check, NO_WAIT, type Truth, type Wait } from './truth.ts'

export interface Surroundings {
  readonly stage: Stage
  readonly log: Log
  readonly coordinator: Coordinator
  readonly truth: Truth
}

export interface Fetch {
  readonly member: string
  readonly recordsMax: number
  readonly isExact: boolean
  /** The response has room for so many. */
  readonly batchesMax: number
  respond(acquired: readonly AcquiredRecords[]): void
}

export class Leader {
  readonly epoch: number
  isDropped = false
  readonly #world: Surroundings
  readonly #term: number
  readonly #fetches: Fetch[] = []
  #partition: SharePartition | null = null
  #timerMs = Number.POSITIVE_INFINITY

  constructor(world: Surroundings, epoch: number) {
    this.#world = world
    this.epoch = epoch
    this.#term = ++world.stage.seen.loads
    this.#load()
  }

  get isIdle(): boolean {
    return this.#partition?.isIdle ?? false
  }

  fetch(fetch: Fetch): void {
    if (this.isDropped) fetch.respond([])
    else this.#fetches.push(fetch)
    this.step()
  }

  acknowledge(member: string, acknowledged: Acknowledged, respond: (error: number) => void): void {
    const { truth } = this.#world
    if (this.isDropped || this.#partition === null) respond(ErrorCode.NotLeaderOrFollower)
    this.step((partition) => {
      const isHolder = truth.isHolder(this.#term, member, acknowledged, partition.startOffset)
      const onResponse = isHolder ? truth.onAcknowledged(this.#term, acknowledged, partition.startOffset) : null
      let isRefused = false
      partition.acknowledge(member, batchesOf(acknowledged), (error) => {
        isRefused = error !== ErrorCode.None
        onResponse?.(error)
        respond(error)
      })
      check(
        isRefused !== isHolder,
        () => `an acknowledgement from ${acknowledged[0]![0]} on is ${isHolder ? 'refused' : 'taken'} wrongly`,
      )
    })
  }

  endSession(member: string): void {
    this.step((partition) => {
      partition.releaseAll(member)
      this.#world.truth.onSessionEnded(this.#term, member)
    })
  }

  drop(): void {
    this.isDropped = true
    for (const fetch of this.#fetches.splice(0)) fetch.respond([])
  }

  step(action?: (partition: SharePartition) => void): void {
    const { stage, log, truth } = this.#world
    const partition = this.#partition
    if (partition === null || this.isDropped) return
    partition.begin(stage.nowMs, stage.nowMs, stage.settings)
    partition.onLogStart(log.start)
    action?.(partition)
    truth.onStart(this.#term, partition.startOffset)
    for (
      let tries = 0;
      this.#fetches.length > 0 && partition.nextOffset >= 0 && partition.nextOffset < log.end;
      tries++
    ) {
      check(tries < 1000, () => `fetches are woken for ${partition.nextOffset} in vain`)
      if (this.#serve(partition, this.#fetches[0]!)) this.#fetches.shift()
    }
    this.#write(partition)
    for (const letter of partition.takeDeadLetters()) {
      stage.agenda.after(1 + stage.random.below(stage.isFaulty(3) ? 600 : 10), () => {
        if (!this.isDropped) truth.onDeadLettered(letter)
        stage.send(() => this.step(() => partition.onDeadLettered(letter)))
      })
    }
    truth.onStart(this.#term, partition.startOffset)
    const difference = stage.random.chance(10) ? recount(partition) : null
    check(difference === null, () => difference!)
    this.#setTimer(partition.deadlineMs)
  }

  #load(): void {
    const { stage, coordinator } = this.#world
    coordinator.request(
      readState,
      { partition: 0, leaderEpoch: this.epoch, fromOffset: -1, logEpoch: -1, logEpochEnd: -1 },
      (result) => {
        const { startOffset, stateBatches } = result
        const state = {
          startOffset,
          batches: new StateBatches().merge(stateBatches, startOffset),
          isExtended: stage.isExtended,
        }
        if (result.errorCode === ErrorCode.FencedLeaderEpoch) this.drop()
        else if (result.errorCode === ErrorCode.None) this.#partition = newPartition(state, stage.settings)
        else if (!this.isDropped) this.#load()
        this.step()
      },
    )
  }

  #serve(partition: SharePartition, { member, recordsMax, isExact, batchesMax, respond }: Fetch): boolean {
    const { log, truth } = this.#world
    const acquisition = partition.acquire(member, recordsMax, isExact)
    for (let offset = acquisition.next(), sent = 0; offset >= 0 && sent < batchesMax; offset = acquisition.next()) {
      const batch = log.batchAt(offset)
      if (batch === undefined) break
      if (batch.isAborted) acquisition.skipTo(batch.lastOffset + 1)
      else if (acquisition.take(batch, acquisition.needsFacts(batch) ? log : null, log.keptIn(batch)) > 0) sent++
    }
    check(!isExact || acquisition.count <= recordsMax, () => `${acquisition.count} records exceed an exact limit`)
    for (const { firstOffset, lastOffset, deliveryCount } of acquisition.acquired)
      for (let offset = firstOffset; offset <= lastOffset; offset++)
        truth.onDelivered(this.#term, member, offset, deliveryCount)
    if (acquisition.count > 0) respond(acquisition.acquired)
    return acquisition.count > 0
  }

  #write(partition: SharePartition): void {
    const { stage, coordinator } = this.#world
    const write = partition.takeWrite()
    if (write === null) return
    if (write.stateBatches.some(({ deliveryCount }) => deliveryCount > stage.settings.deliveryCountLimit))
      stage.seen.wideWrites++
    const row = {
      ...write,
      stateBatches: write.stateBatches.map((each) => (stage.isExtended ? each : { ...each, retryAtMs: 0 })),
      createdMs: -1,
      partition: 0,
      stateEpoch: 1,
      leaderEpoch: this.epoch,
    }
    coordinator.request(writeState, row, ({ errorCode }) => {
      if (errorCode !== ErrorCode.None) stage.seen.failedWrites++
      if (errorCode === ErrorCode.FencedLeaderEpoch) {
        stage.seen.fencedWrites++
        this.drop()
      }
      this.step(() => partition.onWritten(errorCode))
    })
  }

  #setTimer(dueMs: number): void {
    const { agenda } = this.#world.stage
    check(dueMs > agenda.nowMs, () => 'the timer is due again at once')
    if (dueMs >= this.#timerMs) return
    this.#timerMs = dueMs
    agenda.after(dueMs - agenda.nowMs, () => {
      if (this.#timerMs !== dueMs) return
      this.#timerMs = Number.POSITIVE_INFINITY
      this.step()
    })
  }
}

/** A run of offsets with the same wait is one batch, with one type if they all have it. */
function batchesOf(acknowledged: Acknowledged): AcknowledgementBatch[] {
  const batches: ({ firstOffset: number; lastOffset: number; acknowledgeTypes: number[] } & Wait)[] = []
  for (const [offset, type, wait = NO_WAIT] of acknowledged) {
    if (batches.at(-1)?.lastOffset !== offset - 1 || batches.at(-1)!.delayMs !== wait.delayMs)
      batches.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [], ...wait })
    batches.at(-1)!.lastOffset = offset
    batches.at(-1)!.acknowledgeTypes.push(type)
  }
  for (const { acknowledgeTypes: types } of batches) if (types.every((type) => type === types[0])) types.length = 1
  return batches
}
