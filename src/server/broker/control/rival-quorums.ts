// Detects a split brain: another quorum with this cluster's id among the bootstrap servers, while this node is the only
// voter of its own quorum. That happens if several nodes were formatted with --standalone, or were rescued. Each would
// acknowledge records that the other never gets.
//
// A node that starts beside a rival fails to start. If both already run, the one with fewer voters stops, or else the
// one with the higher node id.
//
// Owner: the control thread of a controller.

import { formatAddress } from '../../../base/config/listeners.ts'
import type { Clock } from '../../../base/lib/env.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { METADATA_PARTITION, METADATA_TOPIC } from '../../../base/model/ids.ts'
import { describeCluster, describeQuorum } from '../../../client/apis.ts'
import type { Address } from '../../../client/connection.ts'
import type { ConnectToNode } from '../../../cluster/raft/connections-driver.ts'
import { HOW_TO_REJOIN } from '../../../cluster/raft/first-controller.ts'
import { isSameReplica, type ReplicaKey } from '../../../cluster/raft/machine/replicas.ts'

const TIMEOUT_MS = 1000
const INTERVAL_MS = 1000
export const DESCRIBE_CONTROLLERS = {
  includeClusterAuthorizedOperations: false,
  endpointType: 2,
  includeFencedBrokers: false,
}
export const DESCRIBE_METADATA_QUORUM = {
  topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: METADATA_PARTITION }] }],
}

export interface RivalQuorumsOptions {
  readonly clock: Clock
  readonly self: ReplicaKey
  readonly clusterId: string
  /** The bootstrap servers, without those that are known to be this node. */
  readonly servers: readonly Address[]
  readonly voters: () => readonly ReplicaKey[]
  readonly connect: ConnectToNode
  /** Receives a warning for the node's log. It may be called often. */
  readonly onProblem: (message: string) => void
  readonly onFatal: (error: Error) => void
}

interface Rival {
  readonly address: Address
  readonly leaderId: number
  readonly voters: readonly ReplicaKey[]
}

export class RivalQuorums {
  readonly #options: RivalQuorumsOptions
  #isClosed = false

  constructor(options: RivalQuorumsOptions) {
    this.#options = options
  }

  /** Rejects if there is a rival now. Otherwise it keeps looking until this node's quorum has another voter. */
  async start(): Promise<void> {
    const [rival] = await this.#find()
    if (rival !== undefined) throw this.#errorOf(rival)
    this.#watch()
  }

  close(): void {
    this.#isClosed = true
  }

  get #isNeeded(): boolean {
    const { self, servers, voters } = this.#options
    if (this.#isClosed || servers.length === 0) return false
    const [first, ...others] = voters()
    return first !== undefined && others.length === 0 && isSameReplica(first, self)
  }

  async #watch(): Promise<void> {
    const { clock, onProblem, onFatal } = this.#options
    while (this.#isNeeded) {
      await clock.sleep(INTERVAL_MS)
      const rivals = await this.#find()
      const stronger = rivals.find((rival) => this.#yieldsTo(rival))
      if (stronger !== undefined) return onFatal(this.#errorOf(stronger))
      for (const rival of rivals) onProblem(`${this.#describe(rival)}: stop it. ${HOW_TO_REJOIN}`)
    }
  }

  #yieldsTo({ voters }: Rival): boolean {
    const { id, directoryId } = this.#options.self
    const other = voters[0]!
    return voters.length > 1 || other.id < id || (other.id === id && other.directoryId < directoryId)
  }

  async #find(): Promise<Rival[]> {
    if (!this.#isNeeded) return []
    const found = await Promise.all(this.#options.servers.map((server) => this.#rivalAt(server).catch(() => null)))
    return this.#isNeeded ? found.filter((rival) => rival !== null) : []
  }

  /** Only a response from the leader itself counts, because any other node may remember a stale leader. */
  async #rivalAt(address: Address): Promise<Rival | null> {
    const { connect, clusterId, self } = this.#options
    const client = await connect(address, 'millrace', TIMEOUT_MS)
    try {
      if ((await client.request(describeCluster, DESCRIBE_CONTROLLERS)).clusterId !== clusterId) return null
      const quorum = (await client.request(describeQuorum, DESCRIBE_METADATA_QUORUM)).topics[0]?.partitions[0]
      if (quorum?.errorCode !== ErrorCode.None || quorum.currentVoters.length === 0) return null
      const voters = quorum.currentVoters.map((each) => ({ id: each.replicaId, directoryId: each.replicaDirectoryId }))
      return voters.some((voter) => isSameReplica(voter, self)) ? null : { address, leaderId: quorum.leaderId, voters }
    } finally {
      client.close()
    }
  }

  #describe({ address, leaderId }: Rival): string {
    return `node ${leaderId} at ${formatAddress(address)} leads another quorum with the id of this cluster, ${this.#options.clusterId}`
  }

  #errorOf(rival: Rival): Error {
    return new Error(
      `${this.#describe(rival)}, and this node is the only voter of its own. The two cannot be merged, and this node keeps its ` +
        `topics. ${HOW_TO_REJOIN}`,
    )
  }
}
