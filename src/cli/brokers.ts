// The brokers of a cluster, by node id. A connection to one is opened when something is asked of it, and closed with the command.
//
// A command that changes something waits for brokers, and fails with one that does not answer. A view only looks: it has little patience,
// waits once for a silent broker, and reports what that broker knows as unknown, with the cause.
import { metadata } from '../client/apis.ts'
import { type Client, RefusedError } from '../client/client.ts'
import { type Address, ConnectionError } from '../client/connection.ts'
import { ZERO_UUID } from '../model/uuid.ts'
import { Connections, PATIENCE_MS } from './connections.ts'
import { CLIENT } from './remote.ts'

export const ENDLESS = Number.POSITIVE_INFINITY

/** Stands in for what could not be found out, and gives the cause. */
export interface Unknown {
  readonly unknown: string
}

export interface ViewOptions {
  readonly patienceMs: number
  /** They stay the caller's. Not given: the cluster has its own. */
  readonly connections?: Connections
}

export class Brokers {
  /** Finite for a view. */
  readonly patienceMs: number
  protected readonly client: Client
  /** By node id. */
  protected readonly addresses: ReadonlyMap<number, Address>
  readonly #connections: Connections
  readonly #ownsConnections: boolean
  /** By node id: the brokers that did not answer. They are not asked again. */
  readonly #failures = new Map<number, ConnectionError>()

  protected constructor(client: Client, addresses: ReadonlyMap<number, Address>, options: ViewOptions) {
    this.patienceMs = options.patienceMs
    this.client = client
    this.addresses = addresses
    this.#connections = options.connections ?? new Connections(CLIENT)
    this.#ownsConnections = options.connections === undefined
  }

  get brokerIds(): readonly number[] {
    return [...this.addresses.keys()]
  }

  /** Rejects with a `ConnectionError` if the broker does not answer. `address` is needed for one that is not among `brokerIds`. */
  async ask<Response>(
    nodeId: number,
    ask: (broker: Client) => Promise<Response>,
    { address = this.addresses.get(nodeId)!, patienceMs = this.patienceMs } = {},
  ): Promise<Response> {
    if (this.#failures.has(nodeId)) throw this.#failures.get(nodeId)
    // One broker that is alone is the one we speak to, whatever name it goes by.
    const isAlone = this.addresses.size === 1 && this.addresses.has(nodeId)
    if (isAlone && this.patienceMs === ENDLESS) return ask(this.client)
    try {
      return await this.#connections.ask(isAlone ? this.client.address : address, ask, patienceMs)
    } catch (error) {
      if (error instanceof ConnectionError) this.#failures.set(nodeId, error)
      throw error
    }
  }

  /** For requests that the first broker forwards. Without an active controller it holds them for long, so they have their own connection. */
  askController<Response>(ask: (broker: Client) => Promise<Response>): Promise<Response> {
    return this.#connections.ask(this.client.address, ask, this.patienceMs, 'forwarded')
  }

  /** Asks every broker, and does not wait for one that stands still. Resolves to why some did not answer or refused, by node id. */
  async eachBroker(ask: (broker: Client, nodeId: number) => Promise<void>): Promise<Map<number, string>> {
    const failures = new Map<number, string>()
    const patienceMs = this.patienceMs === ENDLESS ? PATIENCE_MS : this.patienceMs
    const asked = this.brokerIds.map(async (nodeId) => {
      try {
        // Only the sign of life is hurried: a list may be long.
        await this.ask(nodeId, (broker) => broker.request(metadata, metadataRequest([])), { patienceMs })
        await this.ask(nodeId, (broker) => ask(broker, nodeId), { patienceMs: ENDLESS })
      } catch (error) {
        failures.set(nodeId, failureOf(nodeId, error))
      }
    })
    await Promise.all(asked)
    return failures
  }

  async close(): Promise<void> {
    if (this.#ownsConnections) this.#connections.close()
  }

  protected isSilence(error: unknown): boolean {
    return this.patienceMs !== ENDLESS && error instanceof ConnectionError
  }

  /** Words the failure of a broker for a view, and throws any other error again. */
  protected silenceOf(nodeId: number, error: unknown): string {
    if (!this.isSilence(error)) throw error
    return failureOf(nodeId, error)
  }
}

/** Turns a broker's silence or refusal into a value, and throws any other error again. */
export function unknownOf(error: unknown): Unknown {
  if (error instanceof ConnectionError || error instanceof RefusedError) return { unknown: error.message }
  throw error
}

function failureOf(nodeId: number, error: unknown): string {
  return `broker ${nodeId} ${error instanceof RefusedError ? 'returned an error' : 'does not respond'}: ${unknownOf(error).unknown}`
}

export function metadataRequest(names: readonly string[]) {
  return {
    topics: names.map((name) => ({ name, topicId: ZERO_UUID })),
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  }
}
