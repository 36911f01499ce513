// The bits by which a connection remembers what it has been used for. A growth finds the topic's clients by them.
import type { Uuid } from './uuid.ts'

/** With the four bits that follow, the bits of a connection are still a small integer to V8. */
const TOPIC_BIT_COUNT = 26
/** The connection has carried a Produce. */
export const PRODUCER_BIT = 1 << TOPIC_BIT_COUNT
/** It has carried a Produce with acks=0. */
export const UNACKNOWLEDGED_BIT = PRODUCER_BIT << 1
/** It has carried a Fetch. */
export const CONSUMER_BIT = PRODUCER_BIT << 2
/** It has carried any other request that an idle producer would not send, such as a group's heartbeat. */
export const OTHER_USE_BIT = PRODUCER_BIT << 3

/**
 * A connection has one bit for each topic that it has written to or asked about, so that a growth finds the clients
 * that know the old number of partitions. Topics share these bits, and at worst a client reconnects in vain.
 */
export function topicBitOf(topicId: Uuid): number {
  return 1 << ((topicId.charCodeAt(0) * 64 + topicId.charCodeAt(1)) % TOPIC_BIT_COUNT)
}
