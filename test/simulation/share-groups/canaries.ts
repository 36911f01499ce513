// The simulation must find each of these bugs, and by the harm that it does.

import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { PartitionStates } from '../../../src/groups/coordinator/share/partition-states.ts'
import { Acquisition } from '../../../src/groups/share/acquisition.ts'
import { DeliveryState, REJECTED, type StateWrite, UNCHANGED } from '../../../src/groups/share/contract.ts'
import { KeyOrder } from '../../../src/groups/share/key-order.ts'
import { Records } from '../../../src/groups/share/records.ts'
import { SharePartition } from '../../../src/groups/share/share-partition.ts'
import { StateWrites } from '../../../src/groups/share/state-writes.ts'
import { State, Window } from '../../../src/groups/share/window.ts'
import type { Canary } from '../canary.ts'
import { around, together } from '../replace-method.ts'
import { recordsOf } from './recount.ts'

function placesOf(partition: SharePartition, ...states: number[]): [Window, number][] {
  const { window } = recordsOf(partition)
  const places = Array.from({ length: window.slotCount }, (_, slot): [Window, number] => [window, slot])
  return places.filter(([, slot]) => states.includes(window.states[slot]!))
}

export const CANARIES: Record<string, Canary> = {
  'a write that leaves the start alone omits its ranges': {
    breaks: /start passes|confirmed accept|out of order/,
    install: () =>
      around(StateWrites.prototype, 'take', (original) => {
        const write: StateWrite | null = original()
        return write?.startOffset === UNCHANGED
          ? { ...write, stateBatches: write.stateBatches.filter(({ deliveryState }) => deliveryState === 0) }
          : write
      }),
  },
  'a record without a holder is settled although its write has failed': {
    breaks: /start passes|out of order/,
    install: () =>
      around(SharePartition.prototype, 'onWritten', (original, partition, error) => {
        const places = placesOf(partition, State.Settling, State.Returning)
        original(
          places.length > 0 && places.every(([window, slot]) => window.holders[slot] === 0) ? ErrorCode.None : error,
        )
      }),
  },
  'a rejected record is archived before its topic has it': {
    breaks: /without a dead letter/,
    install: () =>
      around(SharePartition.prototype, 'takeDeadLetters', (original, partition) => {
        for (const letter of original()) partition.onDeadLettered(letter)
        return []
      }),
  },
  'a retry time is stored as past': {
    breaks: /forgets the backoff/,
    install: () =>
      around(StateWrites.prototype, 'take', (original) => {
        const write: StateWrite | null = original()
        const early = (ms: number) => (ms === REJECTED ? ms : 1)
        return (
          write && {
            ...write,
            stateBatches: write.stateBatches.map((each) => ({ ...each, retryAtMs: early(each.retryAtMs) })),
          }
        )
      }),
  },
  'a rejected record is not stored as archiving': {
    breaks: /forgets the backoff or the reject/,
    install: () =>
      around(StateWrites.prototype, 'take', (original) => {
        const write: StateWrite | null = original()
        const stateBatches = write?.stateBatches.map((each) =>
          each.deliveryState === DeliveryState.Archiving ? { ...each, deliveryState: DeliveryState.Available } : each,
        )
        return write && { ...write, stateBatches }
      }),
  },
  'a record overtakes the one before it with its key': {
    breaks: /out of order/,
    install: () => around(KeyOrder.prototype, 'add', () => false),
  },
  'a record that its key has blocked forgets its delay': {
    breaks: /is early/,
    install: () =>
      around(Window.prototype, 'set', (original, window, slot, state) => {
        if (state === State.Blocked) window.timesMs[slot] = 0
        original(slot, state)
      }),
  },
}

/** Apache Kafka has had these bugs. Each is rebuilt here from its description. */
export const KAFKA_CANARIES: Record<string, Canary> = {
  'KAFKA-17796: a read does not store its leader epoch': {
    breaks: /confirmed accept|wrong delivery count|out of order/,
    install: () =>
      around(PartitionStates.prototype, 'update', (original, _, state, update) => {
        if (update.leaderEpoch === state.leaderEpoch) return original(state, update)
        state.highestLeaderEpoch = update.leaderEpoch
        return ErrorCode.None
      }),
  },
  'KAFKA-18084: a released record is acquired while its write is in flight': {
    breaks: /two holders/,
    install: () =>
      around(SharePartition.prototype, 'acquire', (original, partition, ...given) => {
        for (const [window, slot] of placesOf(partition, State.Returning))
          if (window.holders[slot] !== 0) window.set(slot, State.Available)
        return original(...given)
      }),
  },
  'KAFKA-18494: the holes of a loaded state count as delivered': {
    breaks: /start passes|stored as settled|out of order/,
    install: () =>
      around(Records.prototype, 'enter', (original, records: Records, facts) => {
        const { window } = records
        const aheadCount = records.ahead.count
        const slot = original(facts)
        if (aheadCount > 0 && window.states[slot] === State.Available && window.deliveryCounts[slot] === 0) {
          records.settle(slot)
          window.advanceStart()
        }
        return slot
      }),
  },
  'KAFKA-19436: the start passes records whose write may still fail': {
    breaks: /start passes/,
    install: () =>
      around(Window.prototype, 'advanceStart', (_, window) => {
        window.start = window.firstOpen(State.Settling)
      }),
  },
  'KAFKA-19476: a lock that ends during a failing write never ends': {
    breaks: /never settled|taken wrongly/,
    install: () =>
      around(SharePartition.prototype, 'onWritten', (original, partition, error) => {
        for (const [window, slot] of error === ErrorCode.None
          ? []
          : placesOf(partition, State.Settling, State.Returning))
          if (window.timesMs[slot]! <= recordsOf(partition).nowMs) window.timesMs[slot] = Number.POSITIVE_INFINITY
        original(error)
      }),
  },
  'KAFKA-19859: an acknowledgement before the log start offset moves the start back': {
    breaks: /start moves back/,
    install: () =>
      around(SharePartition.prototype, 'acknowledge', (original, partition, member, batches, done) => {
        const { window } = recordsOf(partition)
        original(member, batches, done)
        window.start = Math.min(window.start, batches.at(-1).lastOffset + 1)
      }),
  },
  'KAFKA-19954: a batch that begins before the start is acquired from its beginning': {
    breaks: /confirmed accept|wrong delivery count|not to be delivered|after its reject/,
    install: () => {
      let window: Window
      return together(
        around(SharePartition.prototype, 'acquire', (original, partition, ...given) => {
          window = recordsOf(partition).window
          return original(...given)
        }),
        around(Acquisition.prototype, 'take', (original, _, batch, facts) => {
          if (window.openCount === 0 && batch.firstOffset < window.start) window.skipTo(batch.firstOffset)
          return original(batch, facts)
        }),
      )
    },
  },
  'KAFKA-19972: the deliveries of a session that ends do not count': {
    breaks: /wrong delivery count/,
    install: () =>
      around(SharePartition.prototype, 'releaseAll', (original, partition, member) => {
        const acquired = placesOf(partition, State.Acquired)
        original(member)
        for (const [window, slot] of acquired)
          if (window.states[slot] === State.Returning && --window.deliveryCounts[slot]! === 0)
            recordsOf(partition).deliveredCount--
      }),
  },
}
