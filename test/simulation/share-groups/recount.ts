// Looks into a share partition, and counts anew what its window keeps count of.
import type { ShareSettings } from '../../../src/groups/share/contract.ts'
import { type LoadedState, Records } from '../../../src/groups/share/records.ts'
import { SharePartition } from '../../../src/groups/share/share-partition.ts'
import { State } from '../../../src/groups/share/window.ts'
import { replaceMethod } from '../replace-method.ts'

const insides = new WeakMap<SharePartition, Records>()

/** The records are private, but their constructor calls a method. */
export function newPartition(state: LoadedState, settings: ShareSettings): SharePartition {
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
  for (let slot = 0; slot < window.slotCount; slot++) {
    const state = window.states[slot] as State
    if (state === State.Settled) continue
    const offset = window.offsets[slot]!
    if (found.openCount++ === 0) found.start = offset
    else if (offset > lastOpen + 1) found.gapCount++
    lastOpen = offset
    counts[state]!++
    if (window.deliveryCounts[slot]! > 0) found.deliveredCount++
    const hasTimer = state === State.Acquired || state === State.Waiting
    if (hasTimer && window.timesMs[slot]! < window.deadlineMs) return `${offset} is due before the timer`
    if (window.find(state, window.slotFrom(offset)) !== slot) return `${offset} is not found`
  }
  if (found.openCount > 0 && lastOpen + 1 < window.end) found.gapCount++
  const kept = `${[window.start, window.openCount, window.gapCount, deliveredCount, window.counts]}`
  const counted = `${[...Object.values(found), counts]}`
  return kept === counted ? null : `the window has the counts ${kept}, and a recount finds ${counted}`
}
