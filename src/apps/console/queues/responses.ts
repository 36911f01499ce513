// The JSON responses about the jobs of a share group. This file has only types, because the page is compiled without
// Node.
import type { Message } from '../records/responses.ts'

export type JobKind = 'waiting' | 'active' | 'delayed' | 'dead'

export interface JobRow {
  /** The topic of `message`. For a dead job that is the dead-letter topic. */
  readonly topic: string
  readonly message: Message
  /** It is null if a dead letter does not say. */
  readonly deliveryCount: number | null
  /** The last error that a worker has reported, or why the job is dead. */
  readonly error: string | null
  /** The wall-clock time at which a delayed job is due. */
  readonly dueMs?: number
  /** An earlier job with the same key is not settled. */
  readonly isBlocked?: boolean
  /** Where a dead job comes from, in words. */
  readonly origin?: string
  /** A dead letter without a copy has the record that it stands for here. It is null if that could not be read. */
  readonly original?: Pick<JobRow, 'topic' | 'message'> | null
}

export interface Jobs {
  readonly jobs: readonly JobRow[]
  /** The cursor to pass as `at` in the next request. It is null at the end. */
  readonly next: string | null
  readonly problems: readonly string[]
}
