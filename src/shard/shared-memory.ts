// Everything that threads share, made once by the control thread and posted to every shard. The control thread is the
// last thread: number `shards`. If it is a peer of the shards (engine/calling-peer.ts), it has an arena too, and rings
// from them.
import { LIMITS, ringSlotsWithin } from '../config/limits.ts'
import { createDirectoryTurnsMemory } from '../lib/directory-turns.ts'
import { type ArenaMemory, createArenaMemory } from '../memory/arena.ts'
import { createDescriptorHoldsMemory } from '../memory/descriptor-holds.ts'
import { createCountersMemory } from '../observe/counters.ts'
import { createErrorCountsMemory } from '../observe/error-counts.ts'
import { createHistogramsMemory } from '../observe/histograms.ts'
import { createRingMemory } from '../ring/descriptor.ts'
import { createSleepMemory } from '../ring/sleep.ts'

export interface SharedMemory {
  shards: number
  arenas: ArenaMemory[]
  /** `rings[from][to]`; null to itself, and towards a control thread that is no peer: it is spoken to by message ports. */
  rings: (SharedArrayBuffer | null)[][]
  /** Requests under way from one thread to another. */
  ringCredits: number
  sleep: SharedArrayBuffer
  descriptorHolds: SharedArrayBuffer
  /** Each log directory has a turn here. The turn names the thread that syncs, or the error of a failed sync. */
  directoryTurns: SharedArrayBuffer
  /** Segment files that each shard keeps open at most. */
  segmentFilesMax: number
  counters: SharedArrayBuffer
  /** Counts of the errors in each thread's answers. */
  errors: SharedArrayBuffer
  histograms: SharedArrayBuffer
  /** Ended connections by the slot of their address (net/address-counts.ts). */
  addresses: SharedArrayBuffer
  /** Each thread's doorbell + 1, 0 before it has one. */
  doorbells: SharedArrayBuffer
}

/** `peerArenaBytes`: the control thread's arena, 0 if it is no peer. */
export function createSharedMemory(
  shards: number,
  arenaBytes: number,
  peerArenaBytes = 0,
  segmentFilesMax: number = LIMITS.segmentFilesOpenMax,
): SharedMemory {
  const threads = shards + 1
  const receivers = peerArenaBytes > 0 ? threads : shards
  const arenaSizes = Array.from({ length: receivers }, (_, thread) => (thread < shards ? arenaBytes : peerArenaBytes))
  const ringSlots = ringSlotsWithin(threads)
  const rings = Array.from({ length: threads }, (_, from) =>
    Array.from({ length: threads }, (_, to) => (from === to || to >= receivers ? null : createRingMemory(ringSlots))),
  )
  return {
    shards,
    arenas: arenaSizes.map((bytes) => createArenaMemory(bytes, LIMITS.arenaBlockBytes)),
    rings,
    ringCredits: ringSlots / LIMITS.ringCreditShare,
    sleep: createSleepMemory(threads),
    descriptorHolds: createDescriptorHoldsMemory(shards, segmentFilesMax),
    // Each log directory has a shard at least.
    directoryTurns: createDirectoryTurnsMemory(shards),
    segmentFilesMax,
    counters: createCountersMemory(threads),
    errors: createErrorCountsMemory(threads),
    histograms: createHistogramsMemory(shards),
    addresses: new SharedArrayBuffer(LIMITS.addressesMax * 4),
    doorbells: new SharedArrayBuffer(threads * 4),
  }
}
