// Gives the mirror's code its access to the local cluster, which is the one that has the mirror topics.
//
// The mirror's thread reaches its own cluster as a client, over Kafka's protocol, because it needs the controller,
// every partition leader and the group coordinators. The `millrace mirror` commands (features/mirror/cli/) build the
// same `Local` from their own connection, so that they can share decisions with the coordinator.
//
// Thread: a `LocalClusterClient` belongs to the mirror's thread. coordinator.ts and mirror-worker.ts create them.

import { Cluster } from '../../../client/admin/cluster.ts'
import { NodeLink, type NodeRoute } from '../../../client/routing/node-link.ts'
import type { ClusterSession } from '../../../services/transfer/session.ts'
import { type MirrorView, queryMirrors, viewMirrors } from '../admin/mirrors.ts'

/**
 * The timeout for requests to the local cluster. It was chosen, not measured: a longer one tolerates a busier broker,
 * and lets a hanging one delay a failover for longer.
 */
const LOCAL_TIMEOUT_MS = 10_000

/** Connections to the local cluster (`client` for one broker, `cluster` for all), and a snapshot of its mirrors. */
export interface Local extends ClusterSession {
  /** The stored state of all mirrors, with the reports of their partition leaders. It is not updated afterwards. */
  readonly view: MirrorView
}

/** Keeps the connections of the mirror's thread to its own cluster. */
export class LocalClusterClient {
  readonly #askForRoute: () => Promise<NodeRoute | null>
  #nodeLink: NodeLink | null = null
  #isClosed = false

  /** `askForRoute` asks the control thread for this node's own address and login, which can change. */
  constructor(askForRoute: () => Promise<NodeRoute | null>) {
    this.#askForRoute = askForRoute
  }

  /** Connects if necessary, and reads the present state of all mirrors. */
  async readMirrors(): Promise<Local> {
    const route = await this.#askForRoute()
    if (route === null || this.#isClosed) throw new Error('this node cannot log in to its own cluster')
    this.#nodeLink = this.#nodeLink?.renewed(route) ?? new NodeLink(route, { clientId: 'millrace-mirror' })

    const { client, cluster } = await Cluster.through(this.#nodeLink, LOCAL_TIMEOUT_MS)
    const stored = await queryMirrors(client, 'stored')
    const view = await viewMirrors(cluster, stored)
    return { client, cluster, view }
  }

  close(): void {
    this.#isClosed = true
    this.#nodeLink?.close()
  }
}

export function namesOf(topics: readonly { readonly name: string }[]): string[] {
  return topics.map(({ name }) => name)
}
