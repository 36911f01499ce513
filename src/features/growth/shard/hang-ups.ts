// Closes the idle connections of a grown topic's idempotent producers. Java's and librdkafka's clients refresh their
// metadata when a connection ends, so such a producer is up to date before its next record. Any other producer needs
// none of this, because its strays are relayed.
//
// Owner: the shard's loop. A connection is closed once at most, and only while it has nothing in flight.

import { IDEMPOTENT_PRODUCE, PLAIN_PRODUCE } from '../../../base/model/connection-use.ts'
import { SOFTWARE } from '../../../base/model/protocol-values.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { ClientConnection, Clients } from '../../../server/shard/shard-options.ts'

/** This client notices a closed connection only when it uses it, so a hang-up would just delay its next refresh. */
const FRANZ_GO = 'kgo '
/** These are idempotent by default, and may know the topic from a connection on which they have written nothing. */
const IDEMPOTENT_BY_DEFAULT = ['apache-kafka-java ', `${SOFTWARE.clientSoftwareName} `]

export class HangUps {
  readonly #clients: Clients
  readonly #topicId: Uuid
  readonly #left: Set<ClientConnection>

  constructor(clients: Clients, topicId: Uuid) {
    this.#clients = clients
    this.#topicId = topicId
    this.#left = new Set([...clients.open()].filter((each) => each.use.hasTopic(topicId) && mayBeIdempotent(each)))
    for (const { use } of this.#left) use.removeTopic(topicId)
  }

  /**
   * With `mayClose`, closes the connections that have not used the topic since the last sweep. A producer that does use
   * it is nudged instead. Returns how many connections are left.
   */
  sweep(mayClose: boolean): number {
    for (const connection of this.#left) {
      // A request may cross the hang-up, and its client then sends it again.
      if (mayClose && connection.isQuiet && !connection.use.hasTopic(this.#topicId) && mayBeIdempotent(connection))
        this.#clients.close(connection)
      if (connection.isClosed || connection.isClosing) this.#left.delete(connection)
      else connection.use.removeTopic(this.#topicId)
    }
    return this.#left.size
  }

  /** The connections that are left must be found by the next growth. */
  end(): void {
    for (const { use } of this.#left) use.addTopic(this.#topicId)
  }
}

/** Some consumers exit when their last connection ends. They learn of a growth from the leader epoch of a cut. */
function mayBeIdempotent({ use: { kinds }, clientSoftware }: ClientConnection): boolean {
  if (kinds === 0) return IDEMPOTENT_BY_DEFAULT.some((name) => clientSoftware.startsWith(name))
  return (kinds & (IDEMPOTENT_PRODUCE | PLAIN_PRODUCE)) === IDEMPOTENT_PRODUCE && !clientSoftware.startsWith(FRANZ_GO)
}
