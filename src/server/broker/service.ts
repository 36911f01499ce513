// A service is what a node runs beside its shards. services.ts has the list.

import type { FailingLink } from '../../base/model/health/links.ts'
import type { RankedTraffic } from '../../base/model/private-calls.ts'
import type { Counters } from '../../base/observe/counters.ts'
import type { NodeRoute } from '../../client/routing/node-link.ts'
import type { SharedMemory } from '../shard/shared-memory.ts'
import type { BalanceDriver } from './control/balance-driver.ts'
import type { ControlPlane } from './control/control-plane.ts'
import type { DataDirectories } from './directories/data-directories.ts'
import type { BoundListener } from './listeners.ts'
import type { ShardHandle } from './threads/shard-handle.ts'

/** The steps come in this order. The last two also follow a start that has failed at any point, and may come twice. */
export interface Service {
  /** The start begins, and a thread may load its program meanwhile. */
  load?(): void
  /** The node has all committed metadata, and its shards have yet to start. */
  prepare?(plane: ControlPlane, directories: DataDirectories): Promise<void>
  /** The node serves clients. A rejection fails its start. */
  open?(node: ServingNode): void | Promise<void>
  /** A clean shutdown begins, and the broker still leads its partitions. It must resolve within seconds. */
  beforeLeaving?(): Promise<void>
  /** The node stops serving clients, and its shards still run. */
  close?(): void | Promise<void>
  /** The shards have ended. */
  end?(): Promise<void>
}

export interface ServingNode {
  readonly plane: ControlPlane
  /** Only a controller of a cluster has one. */
  readonly balancer: BalanceDriver | null
  readonly directories: DataDirectories
  /** The engine and a controller have no listeners for clients. */
  readonly listeners: readonly BoundListener[]
  /** Returns how a service reaches the brokers as this node. It is null without listeners. */
  readonly ownRoute: (() => NodeRoute | null) | null
  readonly failingLinks: () => readonly FailingLink[]
  /** Returns the shards that run at this moment. */
  readonly shards: () => readonly ShardHandle[]
  /** See `NodeTraffic.collect`. */
  readonly topicTraffic: () => Promise<readonly RankedTraffic[]>
  readonly shared: Pick<SharedMemory, 'shards' | 'counters' | 'histograms' | 'errors'>
  /** The counters of each shard that the node may have, then those of the control thread. */
  readonly counters: readonly Counters[]
  /** Returns the error that ended the node, or null while it is healthy. */
  readonly failure: () => Error | null
}
