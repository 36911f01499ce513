// Decodes the assignment that a consumer group's leader gave to a member, in the consumer protocol. The broker passes these bytes on
// unchecked, so they may be anything.
import { DecodeError } from '../wire/errors.ts'
import { Reader } from '../wire/reader.ts'

/** The decoded names and numbers may take this many bytes of memory for each encoded byte. */
const DECODED_FACTOR = 32

export interface AssignedTopic {
  readonly topic: string
  readonly partitions: readonly number[]
}

/** Returns null if the bytes are not a valid assignment. */
export function assignedTopicsOf(assignment: Uint8Array): AssignedTopic[] | null {
  const view = new DataView(assignment.buffer, assignment.byteOffset, assignment.length)
  const reader = new Reader()
  reader.reset(assignment, view, 0, assignment.length, 1024 + assignment.length * DECODED_FACTOR)
  try {
    if (reader.readInt16() < 0) return null
    const topics: AssignedTopic[] = []
    for (let left = reader.readArrayCount(false, 6, 96); left > 0; left--) {
      const topic = reader.readString(false)
      topics.push({ topic, partitions: reader.readInt32s(reader.readArrayCount(false, 4, 16)) })
    }
    return topics
  } catch (error) {
    if (error instanceof DecodeError) return null
    throw error
  }
}
