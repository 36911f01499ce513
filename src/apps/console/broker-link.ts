// The console's connections to the cluster, all with one identity: a client of the local broker, through which it finds
// the others.
//
// Each request finds out anew which brokers exist, and which of them respond.
import { Cluster } from '../../client/admin/cluster.ts'
import type { Client } from '../../client/client.ts'
import { NO_TIMEOUT } from '../../client/routing/brokers.ts'
import { VIEW_TIMEOUT_MS } from '../../client/routing/connections.ts'
import { NodeLink, type NodeRoute } from '../../client/routing/node-link.ts'
import type { RegistryLink } from './registry-link.ts'

export const CLIENT = { clientId: 'millrace-console', timeoutMs: 10_000 }

export interface Link {
  readonly client: Client
  readonly cluster: Cluster
  /** Only a node with a schema registry has it. */
  readonly registry?: RegistryLink | undefined
}

export class BrokerLink {
  readonly #forViews: NodeLink
  /** A change may wait for the controller, and no view waits behind it. */
  readonly #forChanges: NodeLink

  constructor(route: NodeRoute) {
    this.#forViews = new NodeLink(route, CLIENT)
    this.#forChanges = new NodeLink(route, CLIENT)
  }

  view(): Promise<Link> {
    return Cluster.through(this.#forViews, VIEW_TIMEOUT_MS, 'first')
  }

  change(): Promise<Link> {
    return Cluster.through(this.#forChanges, NO_TIMEOUT, 'first')
  }

  close(): void {
    this.#forViews.close()
    this.#forChanges.close()
  }
}
