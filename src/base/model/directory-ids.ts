// Defines the reserved directory ids that metadata may have for a replica (KIP-858). Apache Kafka reserves the first
// hundred numbers.
import { type Uuid, ZERO_UUID } from './uuid.ts'

/** The broker chooses the directory, and has not reported it yet. */
export const UNASSIGNED: Uuid = 'AAAAAAAAAAAAAAAAAAAAAQ'
/** The replica is in an unknown directory that has failed. */
export const LOST: Uuid = 'AAAAAAAAAAAAAAAAAAAAAg'

/** Says whether the broker still has to place the replica. Older metadata has no directories, or zeros. */
export function isUnplaced(directory: Uuid | undefined): boolean {
  return directory === undefined || directory === ZERO_UUID || directory === UNASSIGNED
}

/** Recognizes the hundred lowest ids, which no log directory has. */
export function isReserved(directory: Uuid): boolean {
  return /^A{20}[A-Y][AQgw]$/.test(directory)
}

/** A random id begins like this once in 2^36 times. */
const DAMAGED_PREFIX = 'DAMAGE'

/**
 * Returns the id under which the metadata lists the damaged replicas of a log directory. No broker registers it, so by
 * KIP-858 a controller takes such a replica for offline, and does not elect it.
 */
export function damagedIdOf(directory: Uuid): Uuid {
  return DAMAGED_PREFIX + directory.slice(DAMAGED_PREFIX.length)
}

export function isMarkedDamaged(directory: Uuid | undefined): boolean {
  return directory?.startsWith(DAMAGED_PREFIX) === true
}

/** Returns the index of the directory that the metadata's id stands for, marked or not; -1 if there is none. */
export function indexOfDirectory(directories: readonly Uuid[], id: Uuid): number {
  // Each thread asks this for every partition of a failover, and nearly always about an id without the mark.
  const index = directories.indexOf(id)
  return index >= 0 || !isMarkedDamaged(id) ? index : directories.findIndex((each) => damagedIdOf(each) === id)
}
