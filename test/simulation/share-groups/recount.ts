// Looks into a share partition, and counts anew what its window keeps count of.
import type { ShareSettings, StoredState } from '../../../src/share/contract.ts'
import { Records } from '../../../src/share/records.ts'
import { SharePartition } from '../../../src/share/share-partition.ts'
import { PAGE_OFFSETS, State } from '../../../src/share/window.ts'
import { replaceMethod } from '../replace-method.ts'

const insides = new WeakMap<SharePartition, Records>()

/** The records are private, but their constructor calls a method. */
export function newPartition(state: StoredState, settings: ShareSettings): SharePartition {
  let records: Records | undefined
  const restore = replaceMethod(
    Records.prototype,
    'skipTo',
    (original: Records['skipTo']) =>
      function (this: Records, offset: number) {
        records = this
        original.call(this, offset)
      },
  )
  const partition = new SharePartition(state, settings)
  restore()
  insides.set(partition, records!)
  return partition
}

export function recordsOf(partition: SharePartition): Records {
  return insides.get(partition)!
}

/** Returns what differs, or null. */
export function recount(partition: SharePartition): string | null {
  const { window, deliveredCount } = recordsOf(partition)
  const counts = new Int32Array(window.counts.length)
  const found = { start: window.end, openCount: 0, gapCount: 0, deliveredCount: 0 }
  let lastOpen = -1
  for (const page of window.pages()) {
    const [openBefore, availableBefore] = [found.openCount, counts[State.Available]!]
    for (let at = 0; at < PAGE_OFFSETS; at++) {
      const state = page.states[at]!
      if (state === State.Settled) continue
      const offset = page.firstOffset + at
      if (found.openCount++ === 0) found.start = offset
      else if (offset > lastOpen + 1) found.gapCount++
      lastOpen = offset
      counts[state]!++
      if (page.deliveryCounts[at]! > 0) found.deliveredCount++
      const hasTimer = state === State.Acquired || state === State.Waiting
      if (hasTimer && page.timesMs[at]! < Math.max(page.deadlineMs, window.deadlineMs))
        return `${offset} is due before the timer`
    }
    const isRight =
      page.openCount === found.openCount - openBefore &&
      page.availableCount === counts[State.Available]! - availableBefore
    if (!isRight || page.openCount === 0) return `the page of ${page.firstOffset} miscounts`
  }
  if (found.openCount > 0 && lastOpen + 1 < window.end) found.gapCount++
  const kept = `${[window.start, window.openCount, window.gapCount, deliveredCount, window.counts]}`
  const counted = `${[...Object.values(found), counts]}`
  return kept === counted ? null : `the window has the counts ${kept}, and a recount finds ${counted}`
}
