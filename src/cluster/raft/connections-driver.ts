// Holds this node's connections to the other nodes of its quorum, one to each. Control thread.
//
// A request is sent once, in the highest version that both sides support. The machine hears of a failure, and retries
// after a backoff (in-flight-requests.ts).

import { formatAddress } from '../../base/config/listeners.ts'
import type { Crc32c } from '../../base/lib/crc32c.ts'
import type { Clock } from '../../base/lib/env.ts'
import { ErrorCode, errorName } from '../../base/model/error-codes.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import type { ClientApi } from '../../client/apis.ts'
import type { Client } from '../../client/client.ts'
import { type Address, ConnectionError } from '../../client/connection.ts'
import { Absences } from './absences.ts'
import type { QuorumRequest, QuorumResponse } from './machine/quorum-messages.ts'
import { type Destination, type Endpoint, type KraftVersions, STATIC_VOTERS, type Voter } from './machine/replicas.ts'
import type { FetchedRecords } from './messages/fetch.ts'
import type { Cluster } from './messages/quorum-api.ts'
import { sentApiOf } from './messages/quorum-apis.ts'
import { batchesIn } from './store/record-batches.ts'
import { MetadataDecoder } from './store/record-codec.ts'

/** This is the first version of Vote with pre-vote (KIP-996). */
const PRE_VOTE_VERSION = 2
/** These errors are part of finding the leader, so they are not logged. */
const ORDINARY_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.None,
  ErrorCode.NotLeaderOrFollower,
  ErrorCode.FencedLeaderEpoch,
  ErrorCode.UnknownLeaderEpoch,
  ErrorCode.UnsupportedVersion,
])

/** A connection to another node. */
export type QuorumClient = Pick<Client, 'request' | 'versionOf' | 'levelsOf' | 'close'>

export type ConnectToNode = (address: Address, clientId: string, timeoutMs: number) => Promise<QuorumClient>

export interface QuorumConnectionsOptions {
  readonly cluster: Cluster
  readonly nodeId: number
  /** The timeout for connecting, and for each response. */
  readonly timeoutMs: number
  readonly crc32c: Crc32c
  readonly connect: ConnectToNode
  readonly clock: Pick<Clock, 'nowMs'>
  isLeaderHeard(): boolean
  /** Reports a line for the node's log, and may be called often. */
  onProblem(problem: string): void
}

interface Link {
  readonly address: Endpoint
  readonly client: Promise<QuorumClient>
}

export interface SendResult {
  /** Null if no response came, or if it has batches that no leader may send. */
  readonly response: QuorumResponse | null
  /** The connection was refused, so no process listens at the node's address. */
  readonly isDead: boolean
}

export class QuorumConnections {
  readonly #options: QuorumConnectionsOptions
  /** The connections by node id. */
  readonly #links = new Map<number, Link>()
  readonly #decoder = new MetadataDecoder()
  /** By node id, why the last request failed, if it did. */
  readonly #problems = new Map<number, string>()
  readonly #absences = new Absences()
  #inFlightCount = 0
  #isClosed = false
  #onIdle: (() => void)[] = []

  constructor(options: QuorumConnectionsOptions) {
    this.#options = options
  }

  /** The reasons why the last requests to other nodes failed. */
  get problems(): string[] {
    return [...new Set(this.#problems.values())]
  }

  /** A voter that is back fetches by itself, and so may never be asked for a response. */
  onFetchOf(id: number): void {
    this.#absences.onHeard(id)
  }

  /** The promise never rejects. */
  async send(destination: Destination, request: QuorumRequest): Promise<SendResult> {
    const { clock, isLeaderHeard, onProblem } = this.#options
    const { id } = destination
    const sentMs = clock.nowMs()
    this.#inFlightCount++
    const link = this.#linkTo(destination)
    try {
      if (link === null) throw new ConnectionError(`the address of node ${destination.id} is unknown`)
      const response = await this.#request(await link.client, request)
      this.#absences.onHeard(id)
      // A voter that is searched for at a bootstrap server is usually not there.
      const isSearched = id < 0 && response.error === ErrorCode.InvalidVoterKey
      if (ORDINARY_ERRORS.has(response.error) || isSearched) this.#problems.delete(id)
      else {
        const problem = `${nameOf(destination, link)} rejects a quorum request: ${this.#errorText(response)}`
        this.#problems.set(id, problem)
        onProblem(problem)
      }
      return {
        response: response.type === 'fetch' ? this.#withBatches(response as FetchedRecords) : response,
        isDead: false,
      }
    } catch (error) {
      if (link !== null) this.#drop(id, link)
      if (!this.#isClosed) {
        const problem = `${nameOf(destination, link)} does not respond to quorum requests: ${(error as Error).message}`
        this.#problems.set(id, problem)
        const isAbsent = error instanceof ConnectionError
        if (!isAbsent || this.#absences.onFailure(id, sentMs, clock.nowMs(), isLeaderHeard())) onProblem(problem)
      }
      return { response: null, isDead: error instanceof ConnectionError && error.isRefused }
    } finally {
      if (--this.#inFlightCount === 0) for (const resolve of this.#onIdle.splice(0)) resolve()
    }
  }

  /**
   * Returns the levels of kraft.version that a new voter supports, or null if it is unreachable at its advertised
   * address.
   */
  async kraftVersionsOf({ id, endpoints }: Voter): Promise<KraftVersions | null> {
    const { cluster, nodeId, timeoutMs, connect } = this.#options
    const address = endpoints.find(({ name }) => name === cluster.listenerName)
    if (address === undefined) return null
    try {
      const client = await connect(address, `raft-client-${nodeId}`, timeoutMs)
      client.close()
      return client.levelsOf('kraft.version') ?? { min: STATIC_VOTERS, max: STATIC_VOTERS }
    } catch (error) {
      this.#options.onProblem(`node ${id} cannot become a voter: ${(error as Error).message}`)
      return null
    }
  }

  /**
   * Sends a request that names its voter, on a connection of its own. Resolves to why that voter is not at the address,
   * or to null.
   */
  async probe({ endpoints }: Voter, request: QuorumRequest): Promise<string | null> {
    const { cluster, nodeId, timeoutMs, connect } = this.#options
    const address = endpoints.find(({ name }) => name === cluster.listenerName) ?? endpoints[0]
    if (address === undefined) return 'it has no controller listener'
    try {
      const client = await connect(address, `raft-client-${nodeId}`, timeoutMs)
      const response = await this.#request(client, request).finally(() => client.close())
      if (ORDINARY_ERRORS.has(response.error)) return null
      return `${formatAddress(address)} ${response.error === ErrorCode.InvalidVoterKey ? 'is another node' : `refuses: ${this.#errorText(response)}`}`
    } catch (error) {
      return (error as Error).message
    }
  }

  /** Resolves when no request is in flight. */
  idle(): Promise<void> {
    return this.#inFlightCount === 0 ? Promise.resolve() : new Promise((resolve) => this.#onIdle.push(resolve))
  }

  close(): void {
    this.#isClosed = true
    for (const [id, link] of this.#links) this.#drop(id, link)
  }

  #errorText(response: QuorumResponse): string {
    const name = errorName(response.error)
    if (response.error !== ErrorCode.InconsistentClusterId)
      return (response.type === 'change-voters' ? response.message : null) ?? name
    return `it belongs to another cluster, and this node is formatted with the cluster id ${this.#options.cluster.clusterId} (${name})`
  }

  #request(client: QuorumClient, request: QuorumRequest): Promise<QuorumResponse> {
    const { cluster } = this.#options
    const { api, writeRequest, readResponse } = sentApiOf(request)
    const codec: ClientApi<QuorumRequest, QuorumResponse> = {
      ...api,
      write: (writer, version, body) => writeRequest(writer, version, body, cluster),
      read: (reader, version) => readResponse(reader, version, cluster),
    }
    if (request.type === 'vote' && request.isPreVote && client.versionOf(codec) < PRE_VOTE_VERSION) {
      return Promise.resolve(preVoteUnsupported(request.epoch))
    }
    return client.request(codec, request)
  }

  /** Throws if a batch is corrupt. */
  #withBatches(response: FetchedRecords): QuorumResponse {
    return { ...response, batches: batchesIn(response.records, this.#options.crc32c, this.#decoder) }
  }

  #linkTo({ id, endpoints }: Destination): Link | null {
    const { cluster, nodeId, timeoutMs, connect } = this.#options
    const address = endpoints.find(({ name }) => name === cluster.listenerName) ?? endpoints[0]
    if (address === undefined) return null
    const known = this.#links.get(id)
    if (known !== undefined) {
      if (known.address.host === address.host && known.address.port === address.port) return known
      this.#drop(id, known)
    }
    const client = connect(address, `raft-client-${nodeId}`, timeoutMs)
    const link = { address, client }
    this.#links.set(id, link)
    return link
  }

  #drop(id: number, link: Link): void {
    if (this.#links.get(id) === link) this.#links.delete(id)
    link.client.then(
      (client) => client.close(),
      () => undefined,
    )
  }
}

/** A bootstrap server has a negative id, which means nothing to an operator. */
function nameOf({ id }: Destination, link: Link | null): string {
  return id >= 0 || link === null ? `node ${id}` : `the controller at ${formatAddress(link.address)}`
}

/** A node too old for pre-vote counts as granting it, and is then asked for its real vote. */
function preVoteUnsupported(epoch: number): QuorumResponse {
  const base = { error: ErrorCode.UnsupportedVersion, epoch, leaderId: NO_BROKER, leaderEndpoints: [] }
  return { type: 'vote', ...base, isGranted: false }
}
