// The connections that this node opens to others of its quorum: one to each, which stays open. Control thread.
//
// A request is sent once, in the highest version that both sides speak. Whoever asked hears of a failure, and tries again when it is
// time (in-flight-requests.ts).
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

/** The first version of Vote that can ask for a promise. */
const PRE_VOTE_VERSION = 2
/** These say who leads, or that it is not known yet. */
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
  /** For a connection, and for each answer. */
  readonly timeoutMs: number
  readonly crc32c: Crc32c
  readonly connect: ConnectToPeer
  /** Something for the node's log. It may come often. `isMissing`: the other node cannot be reached, or is too slow. */
  onProblem(what: string, isMissing: boolean): void
}

interface Link {
  readonly address: Endpoint
  readonly client: Promise<PeerClient>
}

export interface PeerAnswer {
  /** Null if none came, or if no leader may send what it has. */
  readonly answer: QuorumResponse | null
  /** No process listens any more at the node's address. */
  readonly isDead: boolean
}

export class QuorumConnections {
  readonly #options: QuorumConnectionsOptions
  /** By node. */
  readonly #links = new Map<number, Link>()
  readonly #decoder = new MetadataDecoder()
  /** By node: why its last request failed, if it did. */
  readonly #problems = new Map<number, string>()
  #underWayCount = 0
  #isClosed = false
  #onIdle: (() => void)[] = []

  constructor(options: QuorumConnectionsOptions) {
    this.#options = options
  }

  /** Why the last requests to other nodes failed. */
  get problems(): string[] {
    return [...new Set(this.#problems.values())]
  }

  /** Never rejects. */
  async ask(peer: Peer, request: QuorumRequest): Promise<PeerAnswer> {
    this.#underWayCount++
    const link = this.#linkTo(peer)
    try {
      if (link === null) throw new ConnectionError(`nobody knows where node ${peer.id} listens`)
      const answer = await this.#request(await link.client, request)
      // A voter that is looked for at a bootstrap server is mostly not there.
      const isSearched = peer.id < 0 && answer.error === ErrorCode.InvalidVoterKey
      if (ORDINARY_ERRORS.has(answer.error) || isSearched) this.#problems.delete(peer.id)
      else
        this.#onProblem(
          peer,
          `${nameOf(peer, link)} refuses a request of the quorum: ${this.#whyRefused(answer)}`,
          false,
        )
      return { answer: answer.type === 'fetch' ? this.#withBatches(answer as FetchedRecords) : answer, isDead: false }
    } catch (error) {
      if (link !== null) this.#drop(peer.id, link)
      if (!this.#isClosed) {
        const why = (error as Error).message
        this.#onProblem(
          peer,
          `${nameOf(peer, link)} does not answer the quorum: ${why}`,
          error instanceof ConnectionError,
        )
      }
      return { answer: null, isDead: error instanceof ConnectionError && error.isRefused }
    } finally {
      if (--this.#underWayCount === 0) for (const resolve of this.#onIdle.splice(0)) resolve()
    }
  }

  /** Which levels of kraft.version a node supports that shall vote; null if it can't be reached where it says that it listens. */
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

  /** Resolves when no request waits for its answer. */
  idle(): Promise<void> {
    return this.#underWayCount === 0 ? Promise.resolve() : new Promise((resolve) => this.#onIdle.push(resolve))
  }

  close(): void {
    this.#isClosed = true
    for (const [id, link] of this.#links) this.#drop(id, link)
  }

  #onProblem({ id }: Peer, what: string, isMissing: boolean): void {
    this.#problems.set(id, what)
    this.#options.onProblem(what, isMissing)
  }

  #whyRefused(answer: QuorumResponse): string {
    const name = errorName(answer.error)
    if (answer.error !== ErrorCode.InconsistentClusterId)
      return (answer.type === 'change-voters' ? answer.message : null) ?? name
    return `it belongs to another cluster, and this node is formatted with the cluster id ${this.#options.cluster.clusterId} (${name})`
  }

  #request(client: PeerClient, request: QuorumRequest): Promise<QuorumResponse> {
    const { cluster } = this.#options
    const { api, writeRequest, readAnswer } = sentApiOf(request)
    const spoken: ClientApi<QuorumRequest, QuorumResponse> = {
      ...api,
      write: (writer, version, body) => writeRequest(writer, version, body, cluster),
      read: (reader, version) => readAnswer(reader, version, cluster),
    }
    if (request.type === 'vote' && request.isPreVote && client.versionOf(spoken) < PRE_VOTE_VERSION) {
      return Promise.resolve(cannotPromise(request.epoch))
    }
    return client.request(spoken, request)
  }

  /** Throws if a batch is not as it should be. */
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

/** A bootstrap address has an id below 0, which means nothing to an operator. */
function nameOf({ id }: Peer, link: Link | null): string {
  return id >= 0 || link === null ? `node ${id}` : `the controller at ${formatAddress(link.address)}`
}

/** An old node is taken to promise its vote: it will be asked for it. */
function cannotPromise(epoch: number): QuorumResponse {
  const standing = { error: ErrorCode.UnsupportedVersion, epoch, leaderId: NO_BROKER, leaderEndpoints: [] }
  return { type: 'vote', ...standing, isGranted: false }
}
