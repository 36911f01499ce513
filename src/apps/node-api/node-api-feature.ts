// Defines how a feature joins the Node API. features.ts lists those that do.

import type { Cluster } from '../../client/admin/cluster.ts'
import type { Client } from '../../client/client.ts'
import type { FetchBudget } from '../../client/consumer/fetcher.ts'
import type { EngineError } from '../../client/log/errors.ts'
import type { Router } from '../../client/routing/router.ts'
import type { GivenConfigs } from './opening.ts'
import type { Schemas } from './schemas.ts'
import type { Topic } from './topic.ts'
import type { LogTopicOptions } from './topic-options.ts'
import type { JsonOptions } from './values.ts'

export type Operation<Result> = (cluster: Cluster, broker: Client) => Promise<Result>

export interface NodeApiFeature {
  readonly admin?: {
    /** Returns the calls that it adds to the `admin` of a connection. */
    calls(host: AdminHost): object
    /** An engine refuses each of those calls with this reason. */
    readonly refusalOnEngine: string
  }
  /** Returns the calls that it adds to every `Log`. */
  logCalls?(host: LogHost): object
}

export interface LogHost {
  /** This is `log.topic`. Only a topic that it creates gets `ofNewTopic`. */
  topic(
    name: string,
    options: LogTopicOptions & Partial<JsonOptions>,
    ofNewTopic?: GivenConfigs,
  ): Promise<Topic<unknown>>
  /** An engine makes its own client for this. It throws once the log is closing. */
  client(): LogClient
}

/** The parts of a log that speak Kafka's protocol. */
export interface LogClient {
  readonly router: Router
  readonly schemas: Schemas
  readonly budget: FetchBudget
  readonly sendTimeoutMs: number
  /** The log ends each member of this set when it closes. */
  readonly attached: Set<Attached>
}

export interface Attached {
  /** Returns the number of its records that have no result yet. */
  pendingCount(): number
  /** The log calls this when its consumers have ended, since their handlers may need it. */
  close(): Promise<void>
  /** Ends everything at once. */
  abort(reason: EngineError): void
}

export interface AdminHost {
  /** Repeats the operation during an outage. */
  retry<Result>(operation: Operation<Result>): Promise<Result>
  /** Runs it once, because a second attempt could not tell what the first has done. */
  once<Result>(operation: Operation<Result>): Promise<Result>
  /** Resolves when the log's producers know the topic's new partitions. */
  onPartitionsChanged(topic: string): Promise<void>
}
