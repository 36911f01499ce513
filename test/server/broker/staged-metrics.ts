// The metrics of a mock broker.

import { existsSync, readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { Counters, createCountersMemory } from '../../../src/base/observe/counters.ts'
import { createErrorCountsMemory, ErrorCounts } from '../../../src/base/observe/error-counts.ts'
import { createHistogramsMemory, Histograms } from '../../../src/base/observe/histograms.ts'
import type { Family } from '../../../src/base/observe/prometheus.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { BrokerMetrics, type BrokerMetricsOptions } from '../../../src/server/broker/http/broker-metrics.ts'
import type { ScrapedLags } from '../../../src/server/shard/reports/lag-scrapes.ts'

const never = new Promise<never>(() => undefined)
export const NO_LAGS: ScrapedLags = { lags: [], leftOut: 0, sums: [], sumsLeftOut: 0, ageMs: 0 }
const NO_OFFSETS = { offsets: [], lags: [], leftOut: 0 }
export const STATE = {
  connections: [2],
  requestsInFlight: 3,
  arenaHeldBytes: 1 << 20,
  groupHeldBytes: 2048,
  damage: { replicas: [], repairingCount: 2, lostCount: 1 },
  queueNotices: [],
  cleaning: { dirtyBytes: 700, dirtyRatioMax: 0.25, idleMs: 1500, logsSetAside: 1 },
  isRetentionHeld: true,
  heldForGroups: { bytes: 900, usedShareMax: 0.75 },
  isDiskFull: false,
  hasLogs: true,
  heldPartitions: [
    {
      topic: 'orders',
      partition: 0,
      startOffset: 8,
      producerId: 9,
      transactionalId: null,
      state: 'Hanging',
      ms: 31_500,
    },
  ],
  rejectedMarkers: [
    { transactionalId: 'till', at: { topic: 'orders', partition: 3 }, error: ErrorCode.InvalidProducerEpoch },
  ],
}

type Shard = ReturnType<BrokerMetricsOptions['shards']>[number]['shared']

export function shardWith(reports: Partial<Shard>): Shard {
  return {
    state: () => Promise.resolve(STATE),
    groupLags: () => Promise.resolve(NO_LAGS),
    partitionOffsets: () => Promise.resolve(NO_OFFSETS),
    clientMetrics: () => Promise.resolve({ series: [], dropped: 0 }),
    topicSizes: () => Promise.resolve(new Map()),
    groupSizes: () => Promise.resolve({ sizes: [], leftOut: 0 }),
    ...reports,
  }
}

export const late: Shard = {
  state: () => never,
  groupLags: () => never,
  partitionOffsets: () => never,
  clientMetrics: () => never,
  topicSizes: () => never,
  groupSizes: () => never,
}

/** A hole among the shards is one that does not run. */
type StageOptions = Partial<Omit<BrokerMetricsOptions, 'shards'>> & { readonly shards?: readonly Shard[] }

export function stage({ shards = [shardWith({})], ...options }: StageOptions = {}) {
  const counters = new Counters(createCountersMemory(1), 0)
  const histograms = new Histograms(createHistogramsMemory(1), 0)
  const errorsMemory = createErrorCountsMemory(2)
  const errors = new ErrorCounts(errorsMemory, 0)
  const controlErrors = new ErrorCounts(errorsMemory, 1)
  const metrics = new BrokerMetrics({
    clusterId: 'the-cluster',
    image: new MetadataImage(),
    nodeId: 1,
    topicTraffic: async () => [],
    topicsShownMax: 4,
    shards: () =>
      shards.flatMap((shared, index) => ({
        index,
        shared,
        threadTimes: () => new Map([[0, { shard: index, thread: 'shard', ranMs: 1500, waitedMs: 20 }]]),
      })),
    groupSizesMax: 2,
    groupLagsMax: 3,
    groupLagSumsMax: 3,
    partitionOffsetsMax: 2,
    counters: [counters],
    histograms: [histograms],
    errors: [errors, controlErrors],
    arenaBytes: 16 << 20,
    listenerNames: ['PLAINTEXT', 'INSIDE'],
    logDirectories: [{ path: tmpdir(), failure: null }],
    minIsrOf: () => 1,
    stateTimeoutMs: 10,
    failure: () => null,
    ...options,
  })
  return { metrics, counters, histograms, errors, controlErrors }
}

/** Each feature that has metrics stages them in its own folder of tests. */
export async function stagedFeatures(health: 'healthy' | 'failing'): Promise<{ metrics(): Promise<Family[]> }[]> {
  const folder = new URL('../../features/', import.meta.url)
  const files = readdirSync(folder)
    .sort()
    .map((name) => new URL(`${name}/staged-metrics.ts`, folder))
  const modules = await Promise.all(files.filter((file) => existsSync(file)).map((file) => import(file.href)))
  return modules.map((module) => ({ metrics: async () => module[health]() }))
}
