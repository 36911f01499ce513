// Lists the open records of a share partition by kind, in the order of their offsets. Pure.
import type { OpenKind, OpenRecords } from '../../base/model/open-records.ts'
import { isSettled } from './contract.ts'
import type { Records } from './records.ts'
import { NO_SLOT, State } from './window.ts'

/** This is a page of the console. */
const RANGES_MAX = 50
/** Settled ranges and open ones take turns in the stored state. */
const STORED_RANGES_MAX = 2 * RANGES_MAX

const STATES: Readonly<Record<OpenKind, readonly State[]>> = {
  waiting: [State.Available, State.Returning, State.Blocked],
  active: [State.Acquired],
  delayed: [State.Waiting],
}

export type OpenRange = Omit<OpenRecords, 'failure'>

/**
 * Returns the first ranges from `from` on. A record that has not entered the window counts as waiting, since its delay
 * is unknown.
 */
export function listOpen(records: Records, kind: OpenKind, from: number, logEnd: number): OpenRange[] {
  const entered = STATES[kind].flatMap((state) => inWindow(records, state, from))
  entered.sort((a, b) => a.firstOffset - b.firstOffset)
  const later = kind === 'waiting' ? beyondWindow(records, Math.max(from, records.window.end), logEnd) : []
  return [...entered, ...later].slice(0, RANGES_MAX)
}

function inWindow({ window, nowMs }: Records, state: State, from: number): OpenRange[] {
  const ranges: OpenRange[] = []
  let slot = window.find(state, window.slotFrom(from))
  for (; slot !== NO_SLOT && ranges.length < RANGES_MAX; slot = window.find(state, slot + 1)) {
    const offset = window.offsets[slot]!
    ranges.push({
      ...rangeOf(offset, offset, window.deliveryCounts[slot]!),
      dueInMs: state === State.Waiting ? Math.max(0, Math.ceil(window.timesMs[slot]! - nowMs)) : 0,
      isBlocked: state === State.Blocked,
    })
  }
  return ranges
}

function beyondWindow({ ahead }: Records, from: number, logEnd: number): OpenRange[] {
  const ranges: OpenRange[] = []
  let next = from
  while (next < ahead.endOffset && ranges.length < RANGES_MAX) {
    for (const { firstOffset, lastOffset, deliveryCount, deliveryState } of ahead.from(next, STORED_RANGES_MAX)) {
      if (next < firstOffset) ranges.push(rangeOf(next, firstOffset - 1, 0))
      if (!isSettled(deliveryState)) ranges.push(rangeOf(Math.max(next, firstOffset), lastOffset, deliveryCount))
      next = lastOffset + 1
    }
  }
  if (next >= ahead.endOffset && next < logEnd) ranges.push(rangeOf(next, logEnd - 1, 0))
  return ranges
}

function rangeOf(firstOffset: number, lastOffset: number, deliveryCount: number): OpenRange {
  return { firstOffset, lastOffset, deliveryCount, dueInMs: 0, isBlocked: false }
}
