// Closes the connections of the clients that may know a topic's old number of partitions. Java's and librdkafka's
// clients refresh their metadata when a connection ends, so an idle producer is up to date before its next record.
//
// Owner: the shard's loop. A connection is closed once at most, and only while it has nothing in flight.

import { CONSUMER_BIT, PRODUCER_BIT, UNACKNOWLEDGED_BIT } from '../../../base/model/connection-bits.ts'
import type { ClientConnection, Clients } from '../../../server/shard/shard-options.ts'
import { isLibrdkafka } from '../model/growth.ts'

/** This client notices a closed connection only when it uses it, so a hang-up would just delay its next refresh. */
const FRANZ_GO = 'kgo '

/**
 * When librdkafka has lost all its connections, it may end up with one on which it has asked for nothing. It still
 * places keys by the metadata that it has, of any topic.
 */
export function mayBeIdleProducer({ topicBits, clientSoftware }: ClientConnection): boolean {
  return topicBits === 0 && isLibrdkafka(clientSoftware)
}

export interface HangUps {
  /**
   * With `mayClose`, closes the connections that were idle since the last sweep, and those that are busy only with
   * other topics. Returns how many are left.
   */
  sweep(mayClose: boolean): number
}

export function hangUpsOf(connections: Clients, topicBit: number): HangUps {
  /** Each connection that is left, with its number of requests at the last sweep. */
  const left = new Map<ClientConnection, number>()
  for (const connection of connections.open()) {
    // Some consumers exit when their last connection ends. They learn of a growth from the leader epoch of a cut.
    const onlyFetches = (connection.topicBits & (CONSUMER_BIT | PRODUCER_BIT)) === CONSUMER_BIT
    const mayKnowTopic = (connection.topicBits & topicBit) !== 0 || mayBeIdleProducer(connection)
    if (!mayKnowTopic || onlyFetches || connection.clientSoftware.startsWith(FRANZ_GO)) continue
    left.set(connection, connection.requests)
    // The bit is set again if the client goes on writing to the topic. A stray then tells it of the growth.
    connection.topicBits &= ~topicBit
  }

  return {
    sweep(mayClose) {
      for (const [connection, requests] of left) {
        const isIdle = connection.requests === requests
        // A request may cross the hang-up. Its client sends it again, unless it has acks=0.
        const isBusyElsewhere = (connection.topicBits & (topicBit | UNACKNOWLEDGED_BIT)) === 0
        if (mayClose && connection.isQuiet && (isIdle || isBusyElsewhere)) connections.close(connection)
        if (connection.isClosed || connection.isClosing) left.delete(connection)
        else left.set(connection, connection.requests)
      }
      return left.size
    },
  }
}
