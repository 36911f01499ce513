// A running node as its owner sees it: a broker (local-broker.ts), or only a controller (controller-node.ts).

import type { CounterSnapshot } from '../../base/observe/counters.ts'
import type { SharedMemory } from '../shard/shared-memory.ts'
import type { BoundListener } from './listeners.ts'

export interface RunningNode {
  /** The listeners, with the ports that were bound. */
  readonly listeners: readonly BoundListener[]
  /** The port of /metrics and /healthz, or null if there is none. */
  readonly httpPort: number | null
  /** The URL of the console, with the token if the node has made one. It is null if there is no console. */
  readonly consoleUrl: string | null
  /** The URL of the schema registry, or null if there is none. */
  readonly schemaRegistryUrl: string | null
  /** Resolves with the error that ended the node. It stays pending after `shutDown` and `abandon`. */
  readonly failed: Promise<Error>
  /** The counters of each thread: the shards in order, then the control thread. */
  counters(): CounterSnapshot[]
  /** An accepted socket is on its way to a shard. It would stay open if the threads were terminated now. */
  readonly isHandingOver?: boolean
  /** Lets the process end while the node runs. Without it a node keeps its process alive until it is shut down. */
  unref(): void
  /**
   * Controlled shutdown. If the disk fails meanwhile, it releases everything as `abandon` does, and rejects. On a full
   * disk it also releases everything, but resolves: acknowledged records stay in the journals, as they do after a kill.
   */
  shutDown(): Promise<void>
  /**
   * Releases everything and finishes nothing. Used after a failure, when the process lives on. The next start recovers
   * the logs.
   */
  abandon(): Promise<void>
}

/** A broker that is its own cluster, in the caller's process. */
export interface LoneBroker extends RunningNode {
  readonly shared: SharedMemory
}
