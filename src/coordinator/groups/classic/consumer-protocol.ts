// Decodes the one part of the consumer protocol that a coordinator needs: the topics of a member's subscription. The bytes come from
// clients, and are otherwise opaque.

import { DecodeError } from '../../../wire/errors.ts'
import { Reader } from '../../../wire/reader.ts'

export const CONSUMER_PROTOCOL_TYPE = 'consumer'

/** The memory that decoded topic names may take for each byte of input. */
const DECODED_FACTOR = 32

const reader = new Reader()

/** A group with more topics has unknown subscriptions, so none of its offsets expires while it has members. */
export const SUBSCRIBED_TOPICS_MAX = 100_000

/** Returns null if the bytes are not a subscription, or name too many topics. */
export function subscribedTopicsOf(metadata: Uint8Array): readonly string[] | null {
  const view = new DataView(metadata.buffer, metadata.byteOffset, metadata.length)
  reader.reset(metadata, view, 0, metadata.length, 1024 + metadata.length * DECODED_FACTOR)
  try {
    const version = reader.readInt16()
    if (version < 0) return null
    const count = reader.readArrayCount(false, 2, 16)
    return count > SUBSCRIBED_TOPICS_MAX ? null : reader.readStrings(count, false)
  } catch (error) {
    if (error instanceof DecodeError) return null
    throw error
  }
}
