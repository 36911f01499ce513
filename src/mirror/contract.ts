// What the control thread and the mirror's thread call on each other.

import type { NodeRoute } from '../client/routing/node-link.ts'
import type { MirrorQuery, Pass, SourceSurvey, StoredMirrors } from '../model/mirror.ts'

export interface MirrorThreadApi {
  /** It is also called after each change of a mirror's state. */
  coordinate(isOn: boolean): void
  /** Rejects in words. */
  querySource(query: MirrorQuery): Promise<SourceSurvey | StoredMirrors>
}

export interface MirrorThreadHost {
  /** It is null if the node cannot reach its own cluster as a client. */
  route(): NodeRoute | null
  onPass(pass: Pass): void
  log(level: 'info' | 'warn' | 'error', message: string): void
}
