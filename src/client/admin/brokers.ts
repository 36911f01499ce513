// The brokers of a cluster, by node id. A connection to a broker is opened with the first request to it.
//
// An operation that changes something waits for brokers, and fails if one does not respond. A view only reads: it has a short timeout,
// waits once for an unresponsive broker, and reports that broker's part as unknown, with the cause.
import type { DescribeClusterResponse } from '../../wire/generated/60-describe-cluster.ts'
import { describeCluster, metadata } from '../apis.ts'
import { type Client, RefusedError, throwIfError } from '../client.ts'
import { type Address, ConnectionError } from '../connection.ts'
import { type Connections, VIEW_TIMEOUT_MS } from './connections.ts'
import { metadataRequest } from './topics.ts'

export const NO_TIMEOUT = Number.POSITIVE_INFINITY
/** The endpoint type of DescribeCluster that lists brokers, not controllers. */
const BROKERS = 1

/** Stands in for a value that could not be determined, and gives the cause. */
export interface Unknown {
  readonly unknown: string
}

export class Brokers {
  /** It is finite only for a view. */
  readonly timeoutMs: number
  protected readonly client: Client
  /** By node id. */
  protected readonly addresses: ReadonlyMap<number, Address>
  readonly #connections: Connections
  /** The brokers that did not respond, by node id. They get no further requests. */
  readonly #failures = new Map<number, ConnectionError>()

  protected constructor(
    client: Client,
    addresses: ReadonlyMap<number, Address>,
    connections: Connections,
    timeoutMs: number,
  ) {
    this.timeoutMs = timeoutMs
    this.client = client
    this.addresses = addresses
    this.#connections = connections
  }

  get brokerIds(): readonly number[] {
    return [...this.addresses.keys()]
  }

  /** Rejects with a `ConnectionError` if the broker does not respond. `address` is needed for one that is not among `brokerIds`. */
  async call<Response>(
    nodeId: number,
    send: (broker: Client) => Promise<Response>,
    { address = this.addresses.get(nodeId)!, timeoutMs = this.timeoutMs } = {},
  ): Promise<Response> {
    if (this.#failures.has(nodeId)) throw this.#failures.get(nodeId)
    // The only broker of a cluster is reached at the bootstrap address, whatever it advertises.
    const isAlone = this.addresses.size === 1 && this.addresses.has(nodeId)
    if (isAlone && this.timeoutMs === NO_TIMEOUT) return send(this.client)
    try {
      return await this.#connections.call(isAlone ? this.client.address : address, send, timeoutMs)
    } catch (error) {
      if (error instanceof ConnectionError) this.#failures.set(nodeId, error)
      throw error
    }
  }

  /** Sends requests that the bootstrap broker forwards. It holds them while there is no active controller, so they get a separate connection. */
  callController<Response>(send: (broker: Client) => Promise<Response>): Promise<Response> {
    return this.#connections.call(this.client.address, send, this.timeoutMs, 'forwarded')
  }

  /** Calls every broker, without waiting for one that hangs. Resolves to why some did not respond or returned an error, by node id. */
  async eachBroker(send: (broker: Client, nodeId: number) => Promise<void>): Promise<Map<number, string>> {
    const failures = new Map<number, string>()
    const timeoutMs = this.timeoutMs === NO_TIMEOUT ? VIEW_TIMEOUT_MS : this.timeoutMs
    const calls = this.brokerIds.map(async (nodeId) => {
      try {
        // Only the liveness probe has the short timeout: a long list may take longer.
        await this.call(nodeId, (broker) => broker.request(metadata, metadataRequest([])), { timeoutMs })
        await this.call(nodeId, (broker) => send(broker, nodeId), { timeoutMs: NO_TIMEOUT })
      } catch (error) {
        failures.set(nodeId, failureOf(nodeId, error))
      }
    })
    await Promise.all(calls)
    return failures
  }

  protected isUnreachable(error: unknown): boolean {
    return this.timeoutMs !== NO_TIMEOUT && error instanceof ConnectionError
  }

  /** Describes a broker's connection failure for a view. Rethrows any other error. */
  protected describeUnreachable(nodeId: number, error: unknown): string {
    if (!this.isUnreachable(error)) throw error
    return failureOf(nodeId, error)
  }
}

/** Turns a connection failure or an error response into a value. Rethrows any other error. */
export function unknownOf(error: unknown): Unknown {
  if (error instanceof ConnectionError || error instanceof RefusedError) return { unknown: error.message }
  throw error
}

function failureOf(nodeId: number, error: unknown): string {
  return `broker ${nodeId} ${error instanceof RefusedError ? 'returned an error' : 'does not respond'}: ${unknownOf(error).unknown}`
}

/** Fenced brokers are included, unlike in a Metadata response. */
export async function describeBrokers(client: Pick<Client, 'request'>): Promise<DescribeClusterResponse> {
  const request = { includeClusterAuthorizedOperations: false, endpointType: BROKERS, includeFencedBrokers: true }
  const response = await client.request(describeCluster, request)
  throwIfError(response.errorCode, response.errorMessage)
  return response
}
