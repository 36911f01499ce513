// The connections of a service inside a node. It finds the other brokers through that node, and needs no other
// bootstrap broker.
//
// Connections stay open between uses, because each new client is a line in a broker's log. Nothing is retried.
import { isDeepStrictEqual } from 'node:util'
import { realClock } from '../../base/lib/real-env.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { MetadataResponse } from '../../base/wire/generated/03-metadata.ts'
import { type Client, type ClientOptions, RefusedError } from '../client.ts'
import type { Address } from '../connection.ts'
import type { TopicPartition } from '../partitions.ts'
import type { ClientSecurity } from '../security.ts'
import { Connections } from './connections.ts'
import { addressesIn, leadersIn, NO_LEADER } from './metadata.ts'

const LEADER_AGE_MS_MAX = 5000

/** The local broker, and the identity that all brokers see. */
export interface NodeRoute extends ClientSecurity {
  readonly address: Address
}

export class NodeLink {
  readonly route: NodeRoute
  readonly connections: Connections
  readonly #options: ClientOptions

  constructor(route: NodeRoute, options: ClientOptions) {
    this.route = route
    this.#options = options
    this.connections = new Connections({ ...options, security: { tls: route.tls, login: route.login } })
  }

  /**
   * Returns this link if the route is the same. Otherwise, as after new certificates, it closes and returns its
   * successor.
   */
  renewed(route: NodeRoute): NodeLink {
    if (isDeepStrictEqual(route, this.route)) return this
    this.close()
    return new NodeLink(route, this.#options)
  }

  close(): void {
    this.connections.close()
  }
}

/** The leader of a service's partition. It is looked up again after a failure, and every few seconds. */
export class PartitionLeader {
  readonly #where: TopicPartition
  readonly #localId: number
  readonly #describe: (local: Client) => Promise<MetadataResponse>
  #known: { readonly address: Address; readonly untilMs: number } | null = null

  /** `describe` gets the topic's metadata for each look-up, and throws if the service must not use the topic. */
  constructor(where: TopicPartition, localId: number, describe: (local: Client) => Promise<MetadataResponse>) {
    this.#where = where
    this.#localId = localId
    this.#describe = describe
  }

  /** The look-up and the request have `timeoutMs` each. */
  async call<Response>(link: NodeLink, send: (leader: Client) => Promise<Response>, timeoutMs: number, lane: string) {
    const { connections, route } = link
    try {
      if (this.#known === null || this.#known.untilMs < realClock.nowMs()) {
        const response = await connections.call(route.address, this.#describe, timeoutMs, lane)
        const { topic, partition } = this.#where
        const leaderId = leadersIn(response.topics).get(topic)?.get(partition)?.leaderId ?? NO_LEADER
        const address = leaderId === this.#localId ? route.address : addressesIn(response).get(leaderId)
        if (address === undefined) throw new RefusedError(ErrorCode.LeaderNotAvailable, 'it has no leader')
        this.#known = { address, untilMs: realClock.nowMs() + LEADER_AGE_MS_MAX }
      }
      return await connections.call(this.#known.address, send, timeoutMs, lane)
    } catch (error) {
      this.#known = null
      throw error
    }
  }
}
