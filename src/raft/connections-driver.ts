// Holds this node's connections to the other nodes of its quorum, one to each. Control thread.
//
// A request is sent once, in the highest version that both sides support. The machine hears of a failure, and retries
// after a backoff (in-flight-requests.ts).
import type { ClientApi } from '../client/apis.ts'
import type { Client } from '../client/client.ts'
import { type Address, ConnectionError } from '../client/connection.ts'
import { formatAddress } from '../config/listeners.ts'
import type { Crc32c } from '../lib/crc32c.ts'
import { ErrorCode, errorName } from '../model/error-codes.ts'
import { NO_BROKER } from '../model/ids.ts'
import type { QuorumRequest, QuorumResponse } from './machine/quorum-messages.ts'
import { type Endpoint, type KraftVersions, type Peer, STATIC_VOTERS, type Voter } from './machine/replicas.ts'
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
export type PeerClient = Pick<Client, 'request' | 'versionOf' | 'levelsOf' | 'close'>

export type ConnectToPeer = (address: Address, clientId: string, timeoutMs: number) => Promise<PeerClient>

export interface QuorumConnectionsOptions {
  readonly cluster: Cluster
  readonly nodeId: number
  /** The timeout for connecting, and for each response. */
  readonly timeoutMs: number
  readonly crc32c: Crc32c
  readonly connect: ConnectToPeer
  /**
   * Reports a line for the node's log, and may be called often. `isMissing` means that the other node is unreachable or
   * too slow.
   */
  onProblem(problem: string, isMissing: boolean): void
}

interface Link {
  readonly address: Endpoint
  readonly client: Promise<PeerClient>
}

export interface PeerAnswer {
  /** Null if no response came, or if it has batches that no leader may send. */
  readonly answer: QuorumResponse | null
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

  /** The promise never rejects. */
  async ask(peer: Peer, request: QuorumRequest): Promise<PeerAnswer> {
    this.#inFlightCount++
    const link = this.#linkTo(peer)
    try {
      if (link === null) throw new ConnectionError(`the address of node ${peer.id} is unknown`)
      const answer = await this.#request(await link.client, request)
      // A voter that is searched for at a bootstrap server is usually not there.
      const isSearched = peer.id < 0 && answer.error === ErrorCode.InvalidVoterKey
      if (ORDINARY_ERRORS.has(answer.error) || isSearched) this.#problems.delete(peer.id)
      else this.#onProblem(peer, `${nameOf(peer, link)} rejects a quorum request: ${this.#errorText(answer)}`, false)
      return { answer: answer.type === 'fetch' ? this.#withBatches(answer as FetchedRecords) : answer, isDead: false }
    } catch (error) {
      if (link !== null) this.#drop(peer.id, link)
      if (!this.#isClosed) {
        const why = (error as Error).message
        this.#onProblem(
          peer,
          `${nameOf(peer, link)} does not respond to quorum requests: ${why}`,
          error instanceof ConnectionError,
        )
      }
      return { answer: null, isDead: error instanceof ConnectionError && error.isRefused }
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
      this.#options.onProblem(`node ${id} cannot become a voter: ${(error as Error).message}`, false)
      return null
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

  #onProblem({ id }: Peer, problem: string, isMissing: boolean): void {
    this.#problems.set(id, problem)
    this.#options.onProblem(problem, isMissing)
  }

  #errorText(answer: QuorumResponse): string {
    const name = errorName(answer.error)
    if (answer.error !== ErrorCode.InconsistentClusterId)
      return (answer.type === 'change-voters' ? answer.message : null) ?? name
    return `it belongs to another cluster, and this node is formatted with the cluster id ${this.#options.cluster.clusterId} (${name})`
  }

  #request(client: PeerClient, request: QuorumRequest): Promise<QuorumResponse> {
    const { cluster } = this.#options
    const { api, writeRequest, readAnswer } = sentApiOf(request)
    const codec: ClientApi<QuorumRequest, QuorumResponse> = {
      ...api,
      write: (writer, version, body) => writeRequest(writer, version, body, cluster),
      read: (reader, version) => readAnswer(reader, version, cluster),
    }
    if (request.type === 'vote' && request.isPreVote && client.versionOf(codec) < PRE_VOTE_VERSION) {
      return Promise.resolve(preVoteUnsupported(request.epoch))
    }
    return client.request(codec, request)
  }

  /** Throws if a batch is corrupt. */
  #withBatches(answer: FetchedRecords): QuorumResponse {
    return { ...answer, batches: batchesIn(answer.records, this.#options.crc32c, this.#decoder) }
  }

  #linkTo({ id, endpoints }: Peer): Link | null {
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
function nameOf({ id }: Peer, link: Link | null): string {
  return id >= 0 || link === null ? `node ${id}` : `the controller at ${formatAddress(link.address)}`
}

/** A node too old for pre-vote counts as granting it, and is then asked for its real vote. */
function preVoteUnsupported(epoch: number): QuorumResponse {
  const standing = { error: ErrorCode.UnsupportedVersion, epoch, leaderId: NO_BROKER, leaderEndpoints: [] }
  return { type: 'vote', ...standing, isGranted: false }
}
