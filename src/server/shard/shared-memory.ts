// All memory that threads share. The control thread creates it once, and posts it to every shard. The control thread is
// the last thread, number `shards`. If it runs the engine (apps/engine/caller-channels.ts), it also has an arena, and
// rings from the shards.

import { LIMITS, ringSlotsWithin } from '../../base/config/limits.ts'
import { createDirectoryTurnsMemory } from '../../base/lib/directory-turns.ts'
import { createTimeMemory } from '../../base/lib/node-time.ts'
import { type ArenaMemory, createArenaMemory } from '../../base/memory/arena.ts'
import { createDescriptorHoldsMemory } from '../../base/memory/descriptor-holds.ts'
import { createCountersMemory } from '../../base/observe/counters.ts'
import { createErrorCountsMemory } from '../../base/observe/error-counts.ts'
import { createHistogramsMemory } from '../../base/observe/histograms.ts'
import { createOnceMemory } from '../../base/observe/limited-log.ts'
import { createRingMemory, ringIn } from '../../base/ring/descriptor.ts'
import { createSleepMemory } from '../../base/ring/sleep.ts'
import { createBudgetsMemory } from '../../cluster/quota/budgets.ts'
import { createLeaseMemory } from './produce/lease-memory.ts'

const HELPERS = 2

export interface SharedMemory {
  shards: number
  arenas: ArenaMemory[]
  /** Each thread has one buffer with its rings to all threads that have an arena: see `ringsOf`. */
  rings: SharedArrayBuffer[]
  /** The limit on the requests in flight from one thread to another. */
  ringCredits: number
  sleep: SharedArrayBuffer
  descriptorHolds: SharedArrayBuffer
  /** Each log directory has a turn here. The turn names the thread that fsyncs, or the error of a failed fsync. */
  directoryTurns: SharedArrayBuffer
  /** The limit on the segment files that each shard keeps open. */
  segmentFilesMax: number
  counters: SharedArrayBuffer
  /** The counts of the errors in each thread's responses. */
  errors: SharedArrayBuffer
  histograms: SharedArrayBuffer
  /** The counts of closed connections, by the slot of the client's address (server/net/address-counts.ts). */
  addresses: SharedArrayBuffer
  /** The use of client quotas (cluster/quota/budgets.ts). */
  budgets: SharedArrayBuffer
  /** Whether the shards may acknowledge records on their own (produce/lease-memory.ts). */
  lease: SharedArrayBuffer
  /** Its one word seeds the hashes of queues' keys, which go from shard to shard. It is 0 until its first use. */
  keySeed: SharedArrayBuffer
  /** Its one byte is the level of kraft.version, which the quorum stores and the metadata lacks. */
  kraftVersion: SharedArrayBuffer
  /** See `LimitedLog.writeOnce`. */
  loggedOnce: SharedArrayBuffer
  /** See `NodeTime`. */
  time: SharedArrayBuffer
  /** The kernel's ids of the threads that compute for each shard: see `helperThreadsOf`. */
  helperThreads: SharedArrayBuffer
  /** Each thread's doorbell + 1, or 0 before it has one. */
  doorbells: SharedArrayBuffer
}

/** `engineArenaBytes` is the size of the control thread's arena, or 0 if it does not run the engine. */
export function createSharedMemory(
  shards: number,
  arenaBytes: number,
  engineArenaBytes = 0,
  segmentFilesMax: number = LIMITS.segmentFilesOpenMax,
): SharedMemory {
  const threads = shards + 1
  const receivers = engineArenaBytes > 0 ? threads : shards
  const arenaSizes = Array.from({ length: receivers }, (_, thread) => (thread < shards ? arenaBytes : engineArenaBytes))
  const ringSlots = ringSlotsWithin(threads)
  return {
    shards,
    arenas: arenaSizes.map((bytes) => createArenaMemory(bytes, LIMITS.arenaBlockBytes)),
    rings: Array.from({ length: threads }, () => createRingMemory(ringSlots, receivers)),
    ringCredits: ringSlots / LIMITS.ringCreditShare,
    sleep: createSleepMemory(threads),
    descriptorHolds: createDescriptorHoldsMemory(shards, segmentFilesMax),
    // There are at most as many log directories as shards.
    directoryTurns: createDirectoryTurnsMemory(shards),
    segmentFilesMax,
    counters: createCountersMemory(threads),
    errors: createErrorCountsMemory(threads),
    histograms: createHistogramsMemory(shards),
    addresses: new SharedArrayBuffer(LIMITS.addressesMax * 4),
    budgets: createBudgetsMemory(),
    lease: createLeaseMemory(),
    keySeed: new SharedArrayBuffer(Uint32Array.BYTES_PER_ELEMENT),
    kraftVersion: new SharedArrayBuffer(1),
    loggedOnce: createOnceMemory(),
    time: createTimeMemory(),
    helperThreads: new SharedArrayBuffer(shards * HELPERS * 4),
    doorbells: new SharedArrayBuffer(threads * 4),
  }
}

/**
 * Returns the rings from `thread` to each thread, and from each thread to it. There is none from a thread to itself,
 * nor towards a control thread without the engine, which gets calls on its ports.
 */
export function ringsOf({ rings, arenas }: SharedMemory, thread: number) {
  const ring = (from: number, to: number) =>
    from === to || to >= arenas.length ? null : ringIn(rings[from]!, to, arenas.length)
  return { writers: rings.map((_, to) => ring(thread, to)), readers: rings.map((_, from) => ring(from, thread)) }
}

/** Each of a shard's helpers has one word, which is 0 until its thread has started. */
export function helperThreadsOf({ helperThreads }: SharedMemory, shard: number) {
  const word = (helper: number) => new Int32Array(helperThreads, (shard * HELPERS + helper) * 4, 1)
  return { decompressor: word(0), background: word(1) }
}
