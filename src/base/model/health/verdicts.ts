// What the controller has found wrong with a node.

/** A heartbeat's response has this in place of the time while no majority agrees on one. */
export const NO_MAJORITY = -1

/** A member is missing while that part is healthy. */
export interface Verdict {
  readonly clock?: ClockVerdict
  /** These are the ids of log directories. */
  readonly fullDirectories?: readonly string[]
  readonly unreachedBrokers?: readonly number[]
}

export interface ClockVerdict {
  /** The node's clock is this far ahead of the majority's. */
  readonly offsetMs: number
  /**
   * No majority agrees on the time. The offset is then from the active controller's clock, which may be the wrong one.
   */
  readonly isDisputed: boolean
}

export interface NodeVerdict extends Verdict {
  readonly node: number
}

/** One broker's response to the call `describeVerdicts`. */
export interface VerdictReport {
  readonly verdicts: readonly NodeVerdict[]
  /** The broker doubts its time, which has jumped this far ahead. It is 0 otherwise. */
  readonly jumpMs: number
  /** These paths are of full log directories that harm nobody: they hold no replica, and another one has room. */
  readonly vacatedDirectories: readonly string[]
}
