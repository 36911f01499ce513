// The tables of docs/metrics.md, from the families of a staged node on which every metric has a sample.

import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { HISTOGRAM } from '../../src/base/observe/histograms.ts'
import type { Family } from '../../src/base/observe/prometheus.ts'
import { MetadataImage } from '../../src/cluster/metadata/image.ts'
import type { BalanceDriver } from '../../src/server/broker/control/balance-driver.ts'
import type { ControlPlane } from '../../src/server/broker/control/control-plane.ts'
import { clockMetrics } from '../../src/server/broker/http/clock-metrics.ts'
import { linkMetrics } from '../../src/server/broker/http/link-metrics.ts'
import { quorumMetrics } from '../../src/server/broker/http/quorum-metrics.ts'
import { securityMetrics } from '../../src/server/broker/http/security-metrics.ts'
import { brokerRecord, partitionRecord, topicRecord } from '../../test/cluster/metadata/records.ts'
import { STATE, shardWith, stage, stagedFeatures } from '../../test/server/broker/staged-metrics.ts'
import { code, sections } from './markdown.ts'

const FEATURES = await stagedFeatures('healthy')

const SECTIONS: readonly (readonly [title: string, names: RegExp])[] = [
  [
    'Requests and traffic',
    /^millrace_(request|too_old|connections|consumed|received|sent|sendfile|appended|misplaced|relayed|fetch|cold)/,
  ],
  ['Producers', /^millrace_producers/],
  ['Topics', /^millrace_topic/],
  [
    'Partitions and replication',
    /^millrace_(broker_|partition|moving|under|offline|replica|isr|dropped_records|link|wrong_clock|throttled)/,
  ],
  ['Consumer groups and transactions', /^millrace_(group|open_transaction|transaction)/],
  ['Share groups', /^millrace_share_/],
  ['From clients', /^millrace_client_metric/],
  [
    'Journal and disks',
    /^millrace_(journal|drained|direct|uncached|stream|carried|checkpoint|disk|log_dir|scrub|damaged|repaired)/,
  ],
  ['Retention and compaction', /^millrace_(retention|held|unread|cleaner)/],
  ['KRaft quorum and controller', /^millrace_(quorum|node|unclean|controller|brokers)/],
  ['Balancing', /^millrace_balance_/],
  ['Mirrors', /^millrace_mirror_/],
  ['Tiered storage', /^millrace_tier_/],
  ['Security and quotas', /^millrace_(tls|login|denied|quota|certificate|listener)/],
  ['Shards and process', /^millrace_(shard|moved|arena|event_loop|build)|process_/],
]

export async function metricTables(): Promise<Record<string, string>> {
  const rows = (await stagedFamilies()).map(({ prefix = 'millrace_', name, type, help, samples }) => {
    if (samples.length === 0)
      throw new Error(`${name} has no sample to take its labels from: stage one in ${import.meta.url}`)
    const labels = new Set(samples.flatMap((sample) => Object.keys(sample.labels ?? {})))
    labels.delete('le')
    return [`${prefix}${name}`, type, Array.from(labels, code).join(', '), help] as const
  })
  rows.sort(([a], [b]) => (a < b ? -1 : 1))
  return { metrics: sections(SECTIONS, ['Metric', 'Type', 'Labels', 'Description'], rows) }
}

function stagedFamilies(): Promise<Family[]> {
  const at = { topic: 'orders', partition: 0 }
  const committed = { ...at, group: 'readers', committedOffset: 0, secondsToLoss: 60 }
  const shard = shardWith({
    state: async () => ({ ...STATE, queueNotices: [{ ...at, group: 'workers', cause: 'limit', text: '' }] }),
    groupLags: async () => ({
      lags: [
        { ...committed, endOffset: 1 },
        { ...committed, endOffset: 1, settledCount: 0 },
        { ...committed, endOffset: { unknown: 'offline' } },
      ],
      leftOut: 0,
      sums: [{ group: 'readers', topic: 'orders', records: 1 }],
      sumsLeftOut: 0,
      ageMs: 0,
    }),
    groupSizes: async () => ({ sizes: [{ group: 'readers', memberCount: 1 }], leftOut: 0 }),
    clientMetrics: async () => ({
      series: [false, true].map((isDelta) => ({
        name: 'a',
        attributes: '',
        clientId: '',
        instanceId: '',
        value: 1,
        isDelta,
      })),
      dropped: 0,
    }),
    partitionOffsets: async () => ({
      offsets: [
        { ...at, isLed: true, durableOffset: 1, highWatermark: 1, logEndOffset: 1, logStartOffset: 0, sizeBytes: 1 },
      ],
      lags: [{ ...at, replica: 2, records: 1, ms: 1 }],
      leftOut: 0,
    }),
  })
  const description = { isLeaderHeard: true, voters: [{ id: 1, endOffset: 1, fetchedAtMs: 1 }], observers: [] }
  const plane = {
    quorum: { describe: () => description },
    image: new MetadataImage(),
    isActive: true,
    uncleanElections: {},
  }
  const balancer = {
    lastReport: { obstacles: [], runningCount: 0, waitingCount: 0, brokers: [{ id: 1 }] },
    begunCounts: [['', 1]],
  }
  const faults = [
    linkMetrics(1, [{ to: 2, role: 'broker', address: '', error: '', failingMs: 0 }]),
    clockMetrics(1, new MetadataImage(), -1),
  ]
  const image = new MetadataImage()
  image.apply({ offset: 1, epoch: 1, records: [brokerRecord(1), topicRecord('orders', 1), partitionRecord(1, 0)] })
  const { metrics, histograms, errors } = stage({
    image,
    shards: [shard],
    // A help text quotes this value of a real node.
    stateTimeoutMs: 2000,
    quorum: () => quorumMetrics(plane as unknown as ControlPlane, true, balancer as unknown as BalanceDriver, faults),
    features: FEATURES,
    security: () =>
      securityMetrics({ counters: [], expiries: [{ listener: 'SSL', wallMs: 0 }], openListeners: ['PLAINTEXT'] }),
  })
  for (const histogram of Object.values(HISTOGRAM)) histograms.observe(histogram, 0, 1)
  errors.add(0, ErrorCode.NotLeaderOrFollower)
  return metrics.families()
}
