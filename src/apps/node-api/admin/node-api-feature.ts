// Defines how a feature joins the Node API. features.ts lists those that do.

import type { Cluster } from '../../../client/admin/cluster.ts'
import type { Client } from '../../../client/client.ts'

export type Operation<Result> = (cluster: Cluster, broker: Client) => Promise<Result>

export interface NodeApiFeature {
  /** Returns the calls that it adds to the `admin` of a connection. */
  adminCalls(host: AdminHost): object
  /** An engine refuses each of those calls with this reason. */
  readonly refusalOnEngine: string
}

export interface AdminHost {
  /** Repeats the operation during an outage. */
  retry<Result>(operation: Operation<Result>): Promise<Result>
  /** Runs it once, because a second attempt could not tell what the first has done. */
  once<Result>(operation: Operation<Result>): Promise<Result>
  /** Resolves when the log's producers know the topic's new partitions. */
  onPartitionsChanged(topic: string): Promise<void>
}
