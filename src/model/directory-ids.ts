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
