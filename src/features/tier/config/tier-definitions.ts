// Defines the settings of tiered storage: Kafka's, and those that name the store. Pure data.
import type { KeyFacts } from '../../../base/config/values.ts'

export const TIER_DEFINITIONS = {
  'remote.log.storage.system.enable': {
    documentation: 'It follows from `millrace.tier.url`. If it is set, the two must agree.',
  },
  'log.local.retention.ms': { documentation: 'The default of `local.retention.ms`. -2 means the total retention.' },
  'log.local.retention.bytes': {
    documentation: 'The default of `local.retention.bytes`. -2 means the total retention.',
  },
  'log.remote.copy.lag.ms': { documentation: 'The default of `remote.copy.lag.ms`.' },
  'log.remote.copy.lag.bytes': { documentation: 'The default of `remote.copy.lag.bytes`.' },
  'remote.log.manager.task.interval.ms': {
    documentation:
      'How often each tiered partition uploads and evicts segments, and how often the state of the cluster is saved.',
  },
  'remote.log.manager.copy.max.bytes.per.second': { documentation: "The limit on a node's uploads." },
  'remote.log.manager.fetch.max.bytes.per.second': { documentation: "The limit on a node's downloads." },
} as const

export const OWN_TIER_DEFINITIONS = {
  'millrace.tier.url': {
    type: 'STRING',
    default: null,
    documentation: 'The store of tiered topics: `s3://bucket/prefix` or `file:///path`. It is the same on all brokers.',
  },
  'millrace.tier.s3.endpoint': {
    type: 'STRING',
    default: null,
    documentation: 'The URL of a store other than AWS, such as MinIO. Requests use path style then.',
  },
  'millrace.tier.s3.region': { type: 'STRING', default: 'us-east-1', documentation: 'The region of the bucket.' },
  'millrace.tier.s3.access.key.id': {
    type: 'STRING',
    default: null,
    documentation: "Without a key, AWS's default credential chain is used.",
  },
  'millrace.tier.s3.secret.access.key': { type: 'PASSWORD', default: null, documentation: 'The secret of that key.' },
  'millrace.state.secret': {
    type: 'PASSWORD',
    default: null,
    documentation:
      "It encrypts the keys of SCRAM users in the cluster's saved or exported state, which lacks them otherwise. It has at least 16 characters, and is the same on all brokers.",
  },
  'millrace.tier.cache.bytes': {
    type: 'LONG',
    default: '1073741824',
    min: 1048576,
    documentation: "The size of a node's cache of downloaded chunks, in its first log directory.",
  },
  'millrace.tier.roll.ms': {
    type: 'LONG',
    default: '3600000',
    min: 1,
    documentation: 'The active segment of a tiered partition rolls this long after its first batch, also when idle.',
  },
  'millrace.tier.delete.delay.ms': {
    type: 'LONG',
    default: '86400000',
    min: 0,
    documentation: 'How long the objects of a deleted topic stay, so that it can be restored.',
  },
} as const satisfies Record<string, KeyFacts & { documentation: string }>
