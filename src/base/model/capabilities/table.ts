// Lists what a peer may lack, because it is Apache Kafka or an earlier release. Code asks whether a peer supports a
// capability (peer.ts), or the whole cluster (cluster.ts), and never which release it is.
//
// A row can go, with the code that does without it, once no supported release lacks it and Apache Kafka has it.

/** The oldest comes first. */
export const RELEASES = ['0.1.0', '0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0'] as const

export type Release = (typeof RELEASES)[number]

/** `the broker that is asked` is the one that a command or a client reaches first, unless the command names another. */
type Holder =
  | 'every node'
  | 'every broker'
  | 'any broker'
  | 'the active controller'
  | 'the broker that is asked'
  | "the partition's leader"
  | "the group's coordinator"
  | 'the share coordinator'
  | "the mirror's coordinator"
  | "the partition's leader and followers"
  | 'the broker that is asked, and the active controller'
  | "the broker that is asked, and the queue's leader and the active controller when the letter was written"

export interface CapabilityRow {
  /** This release and all later ones have the capability. */
  readonly since: Release
  readonly isInKafka: boolean
  /** These nodes must have the capability. In the next two, `such a node` is one of them that lacks it. */
  readonly holder: Holder
  /** Without the capability, this fails with an error. */
  readonly refused?: string
  /** Without the capability, this happens too, and is no error. */
  readonly instead?: string
}

export const CAPABILITIES = {
  provenTopics: {
    since: '0.1.0',
    isInKafka: false,
    holder: 'the active controller',
    instead: 'A power cut counts as an unclean shutdown of all topics of the broker',
  },
  durableOffsets: {
    since: '0.1.0',
    isInKafka: false,
    holder: 'the broker that is asked',
    instead: '`topic describe` shows no durable offset, and no lag of a replica',
  },
  leaderSync: {
    since: '0.1.0',
    isInKafka: false,
    holder: "the partition's leader",
    instead: 'A transaction in an `os` topic is committed without an fsync',
  },

  replicaSync: {
    since: '0.2.0',
    isInKafka: false,
    holder: "the partition's leader and followers",
    instead: 'Such a follower does not fsync a transaction in an `os` topic',
  },
  authorization: {
    since: '0.2.0',
    isInKafka: true,
    holder: 'every node',
    instead: 'Such a node enforces no ACL and no quota',
  },
  schemaValidation: {
    since: '0.2.0',
    isInKafka: false,
    holder: "the partition's leader",
    instead: 'Records are not validated against their schemas',
  },
  brokerLoad: {
    since: '0.2.0',
    isInKafka: false,
    holder: 'the broker that is asked',
    instead: "The console plots no load, and `status` shows nothing of the broker's tier",
  },
  groupHistory: {
    since: '0.2.0',
    isInKafka: false,
    holder: "the group's coordinator",
    instead: 'A group has no history of rebalances, and no forecast of a loss',
  },
  shareCounts: {
    since: '0.2.0',
    isInKafka: false,
    holder: "the partition's leader",
    instead: "A queue's counts are unknown",
  },
  delayedJobs: {
    since: '0.2.0',
    isInKafka: false,
    holder: 'any broker',
    refused: '`send` with `delayMs`',
  },

  conditionalAppend: {
    since: '0.3.0',
    isInKafka: false,
    holder: "the partition's leader",
    refused: '`send` with `expectedOffset`',
  },
  balancer: {
    since: '0.3.0',
    isInKafka: false,
    holder: 'the active controller',
    refused: '`cluster balance`, `cluster drain` and `cluster undrain`',
    instead: 'While a broker lacks it, the balancer only plans',
  },
  connectionList: {
    since: '0.3.0',
    isInKafka: false,
    holder: 'the broker that is asked',
    refused: '`cluster connections`, for that broker',
  },
  mirrors: {
    since: '0.3.0',
    isInKafka: false,
    holder: 'every node',
    refused: '`mirror start`. While a mirror topic is read-only, such a broker cannot join',
  },
  restore: {
    since: '0.3.0',
    isInKafka: false,
    holder: 'every broker',
    refused: '`tier restore`',
  },
  scramKeys: {
    since: '0.3.0',
    isInKafka: false,
    holder: 'the broker that is asked, and the active controller',
    refused: "Importing users' keys",
    instead: 'An exported state has no keys',
  },
  shareState: {
    since: '0.3.0',
    isInKafka: false,
    holder: 'the share coordinator',
    instead: 'Backoffs are not stored, and a partition keeps fewer ranges of open jobs',
  },
  arrivalTimes: {
    since: '0.3.0',
    isInKafka: false,
    holder: "the partition's leader",
    instead: "`topic hot` goes by the records' timestamps",
  },
  notices: {
    since: '0.3.0',
    isInKafka: false,
    holder: 'the broker that is asked',
    instead: "`status` lacks the notices on queues, the tier, the metadata and the voters' addresses",
  },

  growth: {
    since: '0.4.0',
    isInKafka: false,
    holder: 'every node',
    refused: '`topic grow`. Once a topic with records has grown, such a broker cannot join',
    instead: 'If the source of a mirror lacks it, the mirror adds partitions without order',
  },
  zeroConnectionLimit: {
    since: '0.4.0',
    isInKafka: true,
    holder: 'every node',
    refused: 'A connection limit of 0 that would apply to such a node',
  },
  dynamicLimits: {
    since: '0.4.0',
    isInKafka: true,
    holder: 'the active controller',
    refused: 'Changing a connection limit, or a `log.cleaner.*` setting, at runtime',
  },
  leaderLeases: {
    since: '0.4.0',
    isInKafka: false,
    holder: 'every node',
    instead: 'The balancer only plans, and an election can lose records with `acks=1`',
  },
  balancerPause: {
    since: '0.4.0',
    isInKafka: false,
    holder: 'the active controller',
    refused: '`cluster balance pause`',
  },
  moveReports: {
    since: '0.4.0',
    isInKafka: false,
    holder: 'every node',
    instead: 'Moves show no progress, and such a broker does not report which peers it reaches',
  },
  idleFetches: {
    since: '0.4.0',
    isInKafka: false,
    holder: "the partition's leader and followers",
    instead: 'An idle follower fetches once in each `replica.fetch.wait.max.ms`',
  },
  damageRepair: {
    since: '0.4.0',
    isInKafka: false,
    holder: 'the broker that is asked',
    refused: '`topic accept-loss`, for a replica on that broker',
    instead: '`status` lists none of its damaged replicas, and it does not check a batch that a reader finds damaged',
  },
  workerExtensions: {
    since: '0.4.0',
    isInKafka: false,
    holder: "the partition's leader",
    refused: 'Listing jobs in the console',
    instead: "Every release of a job counts as a delivery, and a worker's start is ignored",
  },
  workerDeadLetters: {
    since: '0.4.0',
    isInKafka: false,
    holder: 'the broker that is asked',
    refused: "A worker's `deadLetterTopic`, unless `share.version` is 2",
  },
  metadataBarrier: {
    since: '0.4.0',
    isInKafka: false,
    holder: 'the active controller',
    instead: 'A broker takes its metadata for current without a proof',
  },
  mirrorRehearsal: {
    since: '0.4.0',
    isInKafka: false,
    holder: "the mirror's coordinator",
    refused: '`mirror promote`, if `--groups` matches a share group of the source',
    instead: 'Share groups and retention holds do not follow, and schemas are not compared',
  },
  mirrorReload: {
    since: '0.4.0',
    isInKafka: false,
    holder: 'the broker that is asked',
    refused: '`mirror reload`, for that broker',
  },
  mirrorOptions: {
    since: '0.4.0',
    isInKafka: false,
    holder: 'the active controller',
    refused: '`mirror remove` and `--ignore-schemas`, though their dry runs pass',
  },
  deletedMirrorTopics: {
    since: '0.4.0',
    isInKafka: false,
    holder: 'the broker that is asked',
    refused: '`mirror start --again` for a topic that a later release has promoted: it times out',
  },
  siteRanges: {
    since: '0.4.0',
    isInKafka: false,
    holder: 'every node',
    instead: '`mirror promote` and `mirror failover` warn that a producer must restart as it moves',
  },

  deletionProtection: {
    since: '0.5.0',
    isInKafka: false,
    holder: 'every node',
    refused:
      'Protecting a topic from deletion, and with `millrace.deletion.protected.default` creating one. While a topic is protected, such a broker cannot join',
  },
  tableConditions: {
    since: '0.5.0',
    isInKafka: false,
    holder: "the partition's leader",
    refused: "A table's `put` or `delete` with a condition or an id",
    instead: "A table's `refresh` takes the leader's word that it still leads",
  },
  defaultDelays: {
    since: '0.5.0',
    isInKafka: false,
    holder: "the partition's leader",
    instead: 'Unless `millrace.share.delay.max.ms` is set, it delivers a delayed job at once, and the worker holds it',
  },
  relocations: {
    since: '0.5.0',
    isInKafka: false,
    holder: 'the broker that is asked',
    refused: 'The `disk` commands, for that broker',
  },
  brokenLinks: {
    since: '0.5.0',
    isInKafka: false,
    holder: 'every node',
    instead: 'Such a node reports no broken link, and hands no partition over',
  },
  leaseDurations: {
    since: '0.5.0',
    isInKafka: false,
    holder: 'the active controller',
    instead: 'A broker assumes that its lease lasts for two thirds of a session',
  },
  relayedStrays: {
    since: '0.5.0',
    isInKafka: false,
    holder: "the partition's leader",
    instead:
      'After a growth, it refuses the misplaced records of a producer without idempotence, and does not relay them',
  },
  voterRemovalCheck: {
    since: '0.5.0',
    isInKafka: false,
    holder: 'the active controller',
    instead: 'Only `millrace` itself checks that the other voters have a live majority before it removes one',
  },

  logout: {
    since: '0.6.0',
    isInKafka: false,
    holder: 'every node',
    refused: '`user logout`. If the active controller has it, the nodes that have it still log the user out',
    instead: 'Such a broker issues no delegation token to a user who has been logged out',
  },
  rightsQueries: {
    since: '0.6.0',
    isInKafka: false,
    holder: 'the broker that is asked',
    refused: '`cluster remove`, while there is a topic that the user may not describe',
    instead: "Other commands probe the user's rights, which may leave denials in the audit log",
  },
  readerCheck: {
    since: '0.6.0',
    isInKafka: false,
    holder: 'the broker that is asked',
    refused: '`topic grow` without `--force --hash`, while there is a group that the user may not describe',
  },
  sealedLetters: {
    since: '0.6.0',
    isInKafka: false,
    holder: "the broker that is asked, and the queue's leader and the active controller when the letter was written",
    refused: 'With ACLs, `group redrive` without `--trust-copies`, for a dead letter whose original is gone',
  },
  privilegedSettings: {
    since: '0.6.0',
    isInKafka: false,
    holder: 'the broker that is asked',
    instead: "`AlterConfigs` is enough to change a listener's truststore, or to end a drain",
  },
  verdicts: {
    since: '0.6.0',
    isInKafka: false,
    holder: 'every node',
    instead: 'Such a node goes by its own clock. A broker with a full disk is fenced, with all its disks',
  },
  jobWaits: {
    since: '0.6.0',
    isInKafka: false,
    holder: "the partition's leader",
    instead:
      'A job waits in its worker, with its lock. The wait ends with that worker, or with a move to such a leader',
  },
  tableFacts: {
    since: '0.6.0',
    isInKafka: false,
    holder: "the partition's leader",
    refused: "A table's `put` with `ttlMs`",
    instead: 'A table goes by its own clock, and hears of no accepted loss',
  },
  notedLosses: {
    since: '0.6.0',
    isInKafka: false,
    holder: 'the active controller',
    instead: 'No table hears of a loss that is accepted meanwhile',
  },
  topicTraffic: {
    since: '0.6.0',
    isInKafka: false,
    holder: 'the broker that is asked',
    instead: 'The console shows no traffic of its topics',
  },
  guardedConfigs: {
    since: '0.6.0',
    isInKafka: false,
    holder: 'every node',
    instead: "Kafka's tools take millrace's own configs for ordinary ones",
  },
  manyAttempts: {
    since: '0.6.0',
    isInKafka: false,
    holder: 'every broker',
    refused:
      "`millrace.share.attempts.max`, and so a worker's `maxAttempts` above `group.share.max.delivery.count.limit`",
  },
} as const satisfies Record<string, CapabilityRow>

export type Capability = keyof typeof CAPABILITIES

/** This and the next two name software in a message. */
export function releaseWith(capability: Capability): string {
  return `millrace ${CAPABILITIES[capability].since.replace(/\.0$/, '')} or later`
}

export function releaseWithout(capability: Capability): string {
  return `a release of millrace before ${CAPABILITIES[capability].since}`
}

export function softwareWithout(capability: Capability): string {
  return `${CAPABILITIES[capability].isInKafka ? '' : 'Apache Kafka or '}${releaseWithout(capability)}`
}
