// Decodes and encodes what consumers put into JoinGroup and SyncGroup. Brokers pass these bytes on unchecked, so they
// may be anything.
import { DecodeError } from './errors.ts'
import {
  type ConsumerProtocolAssignment,
  type ConsumerProtocolSubscription,
  type NamedPartitions,
  readConsumerProtocolAssignment,
  readConsumerProtocolSubscription,
  writeConsumerProtocolAssignment,
} from './generated/consumer-protocol.ts'
import { Reader } from './reader.ts'
import { Writer } from './writer.ts'

const VERSION_MAX = 3
const VERSION_BYTES = 2
/** The decoded names and numbers may take this many bytes of memory for each encoded byte. */
const DECODED_FACTOR = 32
/** A group with more topics has unknown subscriptions, so none of its offsets expires while it has members. */
export const SUBSCRIBED_TOPICS_MAX = 100_000

const reader = new Reader()

/** Returns null if the bytes are not a subscription. */
export function readSubscription(bytes: Uint8Array): ConsumerProtocolSubscription | null {
  return readVersioned(bytes, readConsumerProtocolSubscription)
}

/**
 * Returns null if the bytes are not a subscription, or name too many topics. Whatever follows the topics is not read.
 */
export function subscribedTopicsOf(metadata: Uint8Array): readonly string[] | null {
  return readVersioned(metadata, (reader) => {
    const count = reader.readArrayCount(false, 2, 16)
    return count > SUBSCRIBED_TOPICS_MAX ? null : reader.readStrings(count, false)
  })
}

/** Returns null if the bytes are not an assignment. */
export function readAssignment(bytes: Uint8Array): ConsumerProtocolAssignment | null {
  return readVersioned(bytes, readConsumerProtocolAssignment)
}

/**
 * Returns whether one of the topics has a partition after the last that any of a group's assignments has. It returns
 * false if an assignment cannot be decoded.
 */
export function hasOutgrown(assignments: Iterable<Uint8Array>, partitionCounts: ReadonlyMap<string, number>): boolean {
  const outgrown = new Map([...partitionCounts].filter(([, count]) => count > 0))
  for (const bytes of assignments) {
    const assigned = bytes.length === 0 ? [] : readAssignment(bytes)?.assignedPartitions
    if (assigned === undefined) return false
    for (const { topic, partitions } of assigned)
      if (outgrown.has(topic) && partitions.includes(outgrown.get(topic)! - 1)) outgrown.delete(topic)
  }
  return outgrown.size > 0
}

/** Encodes an assignment in the version of the member's subscription. */
export function assignmentBytes(assignedPartitions: NamedPartitions[], subscription: Uint8Array): Uint8Array {
  const version = readVersioned(subscription, (_, found) => found) ?? 0
  const writer = new Writer()
  writer.writeInt16(version)
  writeConsumerProtocolAssignment(writer, version, { assignedPartitions, userData: null })
  return writer.written().slice()
}

/** Replaces the partitions of an assignment, and keeps the rest. Returns null if the bytes are not an assignment. */
export function withPartitions(assignment: Uint8Array, assignedPartitions: NamedPartitions[]): Uint8Array | null {
  const read = readVersioned(assignment, (reader, version) => ({
    version,
    ...readConsumerProtocolAssignment(reader, version),
    rest: assignment.subarray(reader.position),
  }))
  if (read === null) return null

  const writer = new Writer()
  writer.writeRaw(assignment.subarray(0, VERSION_BYTES))
  writeConsumerProtocolAssignment(writer, read.version, { assignedPartitions, userData: read.userData })
  writer.writeRaw(read.rest)
  return writer.written().slice()
}

/** `read` may stop before the end. Returns null if the bytes cannot be decoded. */
function readVersioned<Value>(bytes: Uint8Array, read: (reader: Reader, version: number) => Value): Value | null {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  reader.reset(bytes, view, 0, bytes.length, 1024 + bytes.length * DECODED_FACTOR)
  try {
    const version = reader.readInt16()
    return version < 0 ? null : read(reader, Math.min(version, VERSION_MAX))
  } catch (error) {
    if (error instanceof DecodeError) return null
    throw error
  }
}
