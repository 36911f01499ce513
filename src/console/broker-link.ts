// The console's connections to the cluster, all with one identity: a client of the local broker, through which it finds the others.
//
// Connections stay open while the console is in use, because each new client is a line in the broker's log. Which brokers exist, and which
// of them respond, is determined anew for each request.
import type { Route } from '../broker/http/console-node.ts'
import { Cluster } from '../client/admin/cluster.ts'
import type { Client } from '../client/client.ts'
import type { Address } from '../client/connection.ts'
import { NO_TIMEOUT } from '../client/routing/brokers.ts'
import { Connections, VIEW_TIMEOUT_MS } from '../client/routing/connections.ts'
import type { RegistryLink } from './registry-link.ts'

export const CLIENT = { clientId: 'millrace-console', timeoutMs: 10_000 }

export interface Link {
  readonly client: Client
  readonly cluster: Cluster
  /** Only a node with a schema registry has it. */
  readonly registry?: RegistryLink | undefined
}

export class BrokerLink {
  readonly #address: Address
  readonly #forViews: Connections
  /** A change may wait for the controller, and no view waits behind it. */
  readonly #forChanges: Connections

  constructor({ address, ...security }: Route) {
    this.#address = address
    this.#forViews = new Connections({ ...CLIENT, security })
    this.#forChanges = new Connections({ ...CLIENT, security })
  }

  view(): Promise<Link> {
    return this.#link(this.#forViews, VIEW_TIMEOUT_MS)
  }

  change(): Promise<Link> {
    return this.#link(this.#forChanges, NO_TIMEOUT)
  }

  close(): void {
    this.#forViews.close()
    this.#forChanges.close()
  }

  #link(connections: Connections, timeoutMs: number): Promise<Link> {
    const around = async (client: Client) => ({
      client,
      cluster: await Cluster.around(client, connections, timeoutMs),
    })
    return connections.call(this.#address, around, timeoutMs, 'first')
  }
}
