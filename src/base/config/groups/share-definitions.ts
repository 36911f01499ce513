// Defines the settings of share groups: Kafka's, and those for what its queues lack. Pure data.

import { DAY_MS } from '../../lib/units.ts'
import { DELAY_MS_MAX } from '../../model/acknowledge-type.ts'
import type { KeyFacts } from '../values.ts'

export const SHARE_DEFINITIONS = {
  'group.share.session.timeout.ms': {
    documentation: 'A member of a share group (KIP-932) is removed if it sends no heartbeat for this long.',
  },
  'group.share.min.session.timeout.ms': { documentation: "The minimum of a group's `share.session.timeout.ms`." },
  'group.share.max.session.timeout.ms': { documentation: "The maximum of a group's `share.session.timeout.ms`." },
  'group.share.heartbeat.interval.ms': {
    documentation: 'The heartbeat interval in a share group. During a rebalance it is shorter.',
  },
  'group.share.min.heartbeat.interval.ms': { documentation: "The minimum of a group's `share.heartbeat.interval.ms`." },
  'group.share.max.heartbeat.interval.ms': { documentation: "The maximum of a group's `share.heartbeat.interval.ms`." },
  'group.share.assignment.interval.ms': {
    documentation:
      'The least time between two target assignments of a share group. New partitions are assigned at once.',
  },
  'group.share.min.assignment.interval.ms': {
    documentation: "The minimum of a group's `share.assignment.interval.ms`.",
  },
  'group.share.max.assignment.interval.ms': {
    documentation: "The maximum of a group's `share.assignment.interval.ms`.",
  },
  'group.share.record.lock.duration.ms': {
    documentation: 'A record that is not acknowledged within this time is delivered again.',
  },
  'group.share.min.record.lock.duration.ms': {
    documentation: "The minimum of a group's `share.record.lock.duration.ms`.",
  },
  'group.share.max.record.lock.duration.ms': {
    documentation: "The maximum of a group's `share.record.lock.duration.ms`.",
  },
  'group.share.delivery.count.limit': { documentation: 'A record is archived after this many deliveries.' },
  'group.share.min.delivery.count.limit': { documentation: "The minimum of a group's `share.delivery.count.limit`." },
  'group.share.max.delivery.count.limit': { documentation: "The maximum of a group's `share.delivery.count.limit`." },
  'group.share.partition.max.record.locks': {
    documentation: 'The maximum number of records in flight for one share group in one partition.',
  },
  'group.share.min.partition.max.record.locks': {
    documentation: "The minimum of a group's `share.partition.max.record.locks`.",
  },
  'group.share.max.partition.max.record.locks': {
    documentation: "The maximum of a group's `share.partition.max.record.locks`.",
  },
  'group.share.max.size': { documentation: 'The maximum number of members in a share group.' },
  'group.share.max.share.sessions': { documentation: 'The maximum number of share sessions on a broker.' },
  'group.share.initialize.retry.interval.ms': {
    documentation: 'The longest wait before a failed initialization or deletion of share partitions is retried.',
  },
  'errors.deadletterqueue.auto.create.topics.enable': {
    documentation: 'Whether the dead-letter topic of a share group is created when it is missing.',
  },
  'errors.deadletterqueue.topic.name.prefix': {
    documentation: 'The name of every dead-letter topic must begin with this. If it is empty, any name is allowed.',
  },
} as const

/**
 * Each `millrace.*` setting is the default of the group config of the same name. The others have the names of KIP-1191.
 */
export const OWN_SHARE_DEFINITIONS = {
  'millrace.share.ordering': {
    type: 'STRING',
    default: 'none',
    values: ['none', 'key'],
    documentation: 'With `key`, a share group gets a record only when all earlier records of its key are settled.',
  },
  'millrace.share.delay.max.ms': {
    type: 'LONG',
    default: `${DELAY_MS_MAX}`,
    min: 0,
    max: DELAY_MS_MAX,
    documentation:
      'The longest time for which the header `millrace-deliver-at` may delay a record in a share group. With 0 the leader ignores the header, and need not read the records that it delivers.',
  },
  'millrace.share.retry.backoff.ms': {
    type: 'INT',
    default: '0',
    min: 0,
    max: DAY_MS,
    documentation:
      "The wait before a record's second delivery in a share group. It doubles for each further one. With 0 there is none.",
  },
  'millrace.share.retry.backoff.max.ms': {
    type: 'INT',
    default: '300000',
    min: 0,
    max: DAY_MS,
    documentation: 'The backoff of a record in a share group doubles up to this time.',
  },
} as const satisfies Readonly<Record<string, KeyFacts & { documentation: string }>>
