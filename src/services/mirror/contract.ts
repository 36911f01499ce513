// What the control thread and the mirror's thread call on each other.

import type { MirrorSource } from '../../base/config/mirror-sources.ts'
import type { MirrorQuery, Pass } from '../../base/model/mirror.ts'
import type { NodeRoute } from '../../client/routing/node-link.ts'

export interface MirrorThreadApi {
  /** It is also called after each change of a mirror's state. */
  coordinate(isOn: boolean): void
  /** Resolves to the query's member of `MirrorResults`. The message of a rejection is meant for the operator. */
  querySource(query: MirrorQuery): Promise<unknown>
  /**
   * Reads the source's settings again, and resolves to null if there are none. Rejects unless they lead to a login, and
   * to the cluster with this id if one is given.
   */
  readSource(name: string, clusterId: string | null): Promise<MirrorSource | null>
  /** `changed` names the source whose connections must be opened anew. */
  useSources(sources: readonly MirrorSource[], changed: string): void
}

export interface MirrorThreadHost {
  /** It is null if the node cannot reach its own cluster as a client. */
  route(): NodeRoute | null
  onPass(pass: Pass): void
  log(level: 'info' | 'warn' | 'error', message: string): void
}
