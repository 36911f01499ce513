// The assignment that a classic group's leader gave to a member.
import { readAssignment } from '../wire/consumer-protocol.ts'

export interface AssignedTopic {
  readonly topic: string
  readonly partitions: readonly number[]
}

/** Returns null if the bytes are not a valid assignment. */
export function assignedTopicsOf(assignment: Uint8Array): AssignedTopic[] | null {
  return readAssignment(assignment)?.assignedPartitions ?? null
}
