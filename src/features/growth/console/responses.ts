// The responses of growth's endpoints. Types only: the console's page is compiled without Node.
import type { ParentWait } from '../../../client/admin/parent-wait.ts'

export interface GrowthResponse {
  /** It is null for a topic that has not grown with its keys in order. */
  readonly hash: string | null
  /** The numbers of partitions that the topic has had. */
  readonly counts: readonly number[]
  readonly waits: readonly ParentWait[]
  readonly releasedGroups: readonly string[]
  readonly problems: readonly string[]
}

export interface GrowthPlanResponse {
  readonly topic: string
  readonly from: number
  readonly to: number
  readonly hash: string
  readonly sampledKeys: number
  readonly isCompacted: boolean
  readonly producers: readonly string[]
  readonly heldGroups: readonly string[]
  readonly unheldReaders: readonly { readonly reader: string; readonly reason: string }[]
  readonly warnings: readonly string[]
}
