// The options of `work`.
import type { GroupOptions } from '../group-member.ts'
import type { MemberOptions } from '../member-options.ts'

/** The options of `work`. */
export interface WorkOptions extends MemberOptions {
  /**
   * Where the group begins in a topic that is new to it. The default is the `beginning`, unless the group's
   * `share.auto.offset.reset` is set. The `end` is that at the call of `work`.
   */
  readonly from?: GroupOptions['from']
  /**
   * With `key`, a job runs only after the earlier jobs of its key are settled. The default is the group's, or `none`.
   */
  readonly order?: 'none' | 'key' | undefined
  /**
   * With `read_committed`, no job of an open or aborted transaction runs. That is the default, unless the group has set
   * the other.
   */
  readonly isolation?: GroupOptions['isolation']
  /** Jobs that are acquired before a handler is free; 0 by default. Short jobs go much faster with some hundreds. */
  readonly prefetch?: number | undefined
  /** Further group configs, which are set before the worker joins. */
  readonly config?: Readonly<Record<string, string | number | boolean>> | undefined
}

/** @internal */
export const WORK_OPTIONS = {
  from: ['string', 'object'],
  order: null,
  isolation: null,
  prefetch: null,
  config: ['object'],
} as const
