// Declares the calls between a broker's control thread (features/mirror/control/node-mirrors.ts) and its mirror thread
// (mirror-worker.ts). The mirror's thread does all work on mirrors except copying records, which the shards do.
//
// This file has only types, so the control thread can import it without loading the mirror's code. The calls travel
// over a message port (base/lib/thread-calls.ts), so their arguments and results are structured clones.

import type { NodeRoute } from '../../../client/routing/node-link.ts'
import type { MirrorSource } from '../config/sources.ts'
import type { MirrorQuery, Pass } from '../model/mirror.ts'

/** The mirror's thread serves these calls. */
export interface MirrorThreadApi {
  /**
   * Starts or stops the mirror coordinator on this broker. The control thread also repeats the call after each change
   * of a mirror's stored state, which wakes a running coordinator.
   */
  coordinate(isCoordinator: boolean): void
  /**
   * Answers a query of a `millrace mirror` command that needs the source. Resolves to the member of `MirrorResults`
   * that the query's type names. The message of a rejection is shown to the operator.
   */
  querySource(query: MirrorQuery): Promise<unknown>
  /**
   * Reads a source's settings from this node's files again, and tests them without putting them to use. Resolves to
   * null if the files have no such source. Rejects if the login fails, or if `clusterId` is given and the settings lead
   * to another cluster.
   */
  readSource(name: string, clusterId: string | null): Promise<MirrorSource | null>
  /** Replaces the settings of all sources. The connections to the source `changedName` are opened anew. */
  useSources(sources: readonly MirrorSource[], changedName: string): void
}

/** The control thread serves these calls. */
export interface MirrorThreadHost {
  /**
   * Returns how this node connects to its own cluster as a client, or null if it has no listener and login for that.
   */
  route(): NodeRoute | null
  /** Keeps the outcome of the coordinator's latest pass over a source, for `mirror status` and the metrics. */
  onPass(pass: Pass): void
  log(level: 'info' | 'warn' | 'error', message: string): void
}
