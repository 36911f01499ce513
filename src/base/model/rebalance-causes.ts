// The causes of a rebalance, as its history and its metric name them.

export const REBALANCE_CAUSES = [
  'join',
  'leave',
  'session-timeout',
  /** The member has not polled within `max.poll.interval.ms`, which is its rebalance timeout. */
  'max-poll-interval',
  'subscription',
  /** A subscribed topic was created or deleted, or has more partitions. */
  'topics',
  /** A classic member has rejoined with the same topics, as in the second round of a cooperative rebalance. */
  'rejoin',
  'conversion',
  /** A streams group's number of standby replicas has changed. */
  'config',
  /** The coordinator could not keep the generation. */
  'coordinator',
] as const

export type RebalanceCause = (typeof REBALANCE_CAUSES)[number]
