// Connections of simulated quorums. What they carry is encoded, and decoded on the other side, as on a socket.

import { Reader } from '../../src/base/wire/reader.ts'
import { Writer } from '../../src/base/wire/writer.ts'
import type { ClientApi } from '../../src/client/apis.ts'
import { ConnectionError } from '../../src/client/connection.ts'
import type { QuorumClient } from '../../src/cluster/raft/connections-driver.ts'
import type { Cluster } from '../../src/cluster/raft/messages/quorum-api.ts'
import { servedQuorumApis } from '../../src/cluster/raft/messages/quorum-apis.ts'
import type { QuorumDriver } from '../../src/cluster/raft/quorum-driver.ts'

const BYTES_MAX = 64 << 20

/** A node as others connect to it. */
export interface QuorumPlace {
  /** Counts the node's incarnations. */
  readonly run: number
  readonly listens: boolean
  /** Null while it starts. */
  readonly driver: Pick<QuorumDriver, 'handle'> | null
  sleep(ms: number): Promise<void>
}

export interface Link<Place extends QuorumPlace> {
  readonly cluster: Cluster
  readonly from: Place
  readonly to: Place
  /** For a connection, and for each response. */
  readonly timeoutMs: number
  /** Resolves when the bytes have arrived. If they are lost, it rejects after `timeoutMs`. */
  cross(from: Place, to: Place, timeoutMs: number): Promise<void>
}

export async function connectNode<Place extends QuorumPlace>(way: Link<Place>): Promise<QuorumClient> {
  const { from, to, timeoutMs } = way
  const { run } = to
  await way.cross(from, to, timeoutMs)
  if (to.run !== run || !to.listens) throw new ConnectionError('nobody listens there', true)
  return new SimulatedEndpoint(way)
}

class SimulatedEndpoint<Place extends QuorumPlace> implements QuorumClient {
  readonly #way: Link<Place>
  readonly #toRun: number
  #isClosed = false

  constructor(way: Link<Place>) {
    this.#way = way
    this.#toRun = way.to.run
  }

  versionOf({ maxVersion }: ClientApi<never, unknown>): number {
    return maxVersion
  }

  levelsOf() {
    return { min: 0, max: 1 }
  }

  request<Request, Response>(api: ClientApi<Request, Response>, request: Request): Promise<Response> {
    const { from, timeoutMs } = this.#way
    const response = this.#send(api, request)
    // A request to a node that is paused has no response either.
    const timeout = from.sleep(timeoutMs).then(() => {
      throw new ConnectionError('no response in time')
    })
    response.catch(() => undefined)
    timeout.catch(() => undefined)
    return Promise.race([response, timeout])
  }

  close(): void {
    this.#isClosed = true
  }

  async #send<Request, Response>(api: ClientApi<Request, Response>, request: Request): Promise<Response> {
    const { cluster, from, to, timeoutMs } = this.#way
    const version = api.maxVersion
    const writer = new Writer()
    api.write(writer, version, request)
    const bytes = writer.written().slice()
    await this.#way.cross(from, to, timeoutMs)
    if (to.run !== this.#toRun || to.driver === null) {
      throw new ConnectionError('the node has closed the connection')
    }
    const served = servedQuorumApis.get(api.key)!
    const received = served.readRequest(readerOf(bytes), version, cluster)
    const response = new Writer()
    if (typeof received === 'number') served.writeError(response, version, received)
    else served.writeResponse(response, version, await to.driver.handle(received))
    const responseBytes = response.written().slice()
    await this.#way.cross(to, from, timeoutMs)
    if (this.#isClosed) throw new ConnectionError('the connection was closed')
    return api.read(readerOf(responseBytes), version)
  }
}

function readerOf(bytes: Uint8Array): Reader {
  const reader = new Reader()
  reader.reset(bytes, new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0, bytes.length, BYTES_MAX)
  return reader
}
