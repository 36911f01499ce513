// The metrics and the health check of a node. A controller has no shards, and so none of their metrics.
//
// Thread: control. Counters and histograms are read from shared memory. Gauges are requested from each shard, which
// also proves that its event loop runs. A shard that does not respond in time is shown as down, and the scrape goes on
// without it.

import { spaceOf } from '../../../base/lib/file-system-space.ts'
import type { Calls } from '../../../base/lib/thread-calls.ts'
import { nextTurn } from '../../../base/lib/timers.ts'
import { within } from '../../../base/lib/within.ts'
import { errorName } from '../../../base/model/error-codes.ts'
import type { RankedTraffic, ShardTime } from '../../../base/model/private-calls.ts'
import { REBALANCE_CAUSES } from '../../../base/model/rebalance-causes.ts'
import { ACKNOWLEDGE_TYPES, COUNTER, type CounterName, type Counters } from '../../../base/observe/counters.ts'
import { ErrorCounts } from '../../../base/observe/error-counts.ts'
import { HISTOGRAM, type Histograms, stagesOf, sumOf } from '../../../base/observe/histograms.ts'
import { buildInfo, processMetrics } from '../../../base/observe/process-metrics.ts'
import { counter, type Family, gauge, histogram, render } from '../../../base/observe/prometheus.ts'
import { apis } from '../../../base/wire/generated/apis.ts'
import type { ShardState } from '../../shard/reports/shard-state.ts'
import type { FeatureService } from '../control-feature.ts'
import type { ShardApi } from '../threads/thread-apis.ts'
import { clientMetrics } from './client-metrics.ts'
import { EXPORTED_COUNTERS } from './exported-counters.ts'
import { lagMetrics, memberMetrics } from './lag-metrics.ts'
import { type LeaderMetricsOptions, leaderMetrics } from './leader-metrics.ts'
import { offsetMetrics } from './offset-metrics.ts'
import { partitionMetrics } from './partition-metrics.ts'
import { queueMetrics } from './queue-metrics.ts'
import type { QuorumMetrics } from './quorum-metrics.ts'
import { type TopicMetricsOptions, topicMetrics } from './topic-metrics.ts'

const COLLECT_ATTEMPTS_MAX = 10

/** `failure` is null while the directory is online. */
type LogDirectory = { readonly path: string; readonly failure: Error | null }
type Shard = Pick<
  Calls<ShardApi>,
  'state' | 'groupLags' | 'clientMetrics' | 'partitionOffsets' | 'topicSizes' | 'groupSizes'
>

export interface BrokerMetricsOptions extends TopicMetricsOptions, LeaderMetricsOptions {
  readonly clusterId: string
  /** Returns the shards that run at this moment. */
  readonly shards: () => readonly {
    readonly index: number
    readonly shared: Shard
    threadTimes(): Map<number, ShardTime>
  }[]
  /** See `NodeTraffic.collect`. */
  readonly topicTraffic: () => Promise<readonly RankedTraffic[]>
  /** The counters and histograms of each shard that the node may have. */
  readonly counters: readonly Counters[]
  readonly histograms: readonly Histograms[]
  /** The counts of each of those, then those of the control thread. */
  readonly errors: readonly ErrorCounts[]
  readonly arenaBytes: number
  readonly listenerNames: readonly string[]
  readonly logDirectories: readonly LogDirectory[]
  /** The limit on the committed offsets whose lag is shown. */
  readonly groupLagsMax: number
  readonly groupLagSumsMax: number
  /** The limit on the groups whose members are counted. */
  readonly groupSizesMax: number
  /** How long a scrape waits for a shard. */
  readonly stateTimeoutMs: number
  /** Returns the error that ended the broker, or null while it is healthy. */
  readonly failure: () => Error | null
  /** The metrics of the metadata quorum. A single node has none. */
  readonly quorum?: () => QuorumMetrics
  readonly security?: () => Family[]
  readonly features?: readonly Pick<FeatureService, 'metrics'>[]
}

const API_NAMES: ReadonlyMap<number, string> = new Map(apis.map(({ key, name }) => [key, name]))

export class BrokerMetrics {
  readonly #options: BrokerMetricsOptions

  constructor(options: BrokerMetricsOptions) {
    this.#options = options
  }

  /** Renders all metrics in the Prometheus text format. */
  async text(): Promise<string> {
    return render(await this.families())
  }

  /** Returns every family, including those that have no samples now. */
  async families(): Promise<Family[]> {
    const [standardProcessMetrics, states, lags, offsets, ofClients, sizes, traffic, groups] = await Promise.all([
      processMetrics(),
      this.#collect((shard) => shard.state()),
      this.#collectWhole((shard) => shard.groupLags()),
      this.#collectWhole((shard) => shard.partitionOffsets()),
      this.#collect((shard) => shard.clientMetrics()),
      this.#collectWhole((shard) => shard.topicSizes()),
      this.#options.topicTraffic(),
      this.#collect((shard) => shard.groupSizes()),
    ])
    const { image, minIsrOf, partitionOffsetsMax, groupSizesMax } = this.#options
    // With very many topics each of these steps is long, so the quorum gets a turn between them.
    await nextTurn()
    const ofTopics = topicMetrics(traffic, sizes, this.#options)
    await nextTurn()
    const quorum = this.#options.quorum?.()
    return [
      ...this.#counted(),
      ...this.#times(),
      ...this.#threadTimes(),
      this.#errors(),
      ...this.#gauges(states),
      this.#directories(),
      queueMetrics(states.flatMap((state) => state?.queueNotices ?? [])),
      ...partitionMetrics(image, minIsrOf, quorum?.isLeaderHeard ?? true),
      ...leaderMetrics(this.#options, quorum?.isLeaderHeard ?? true),
      ...ofTopics,
      ...(quorum?.families ?? []),
      ...(this.#options.security?.() ?? []),
      ...(await this.#ofFeatures(states)),
      ...offsetMetrics(
        offsets.filter((each) => each !== null),
        partitionOffsetsMax,
      ),
      ...lagMetrics(
        lags.filter((each) => each !== null),
        this.#options,
      ),
      ...memberMetrics(
        groups.filter((each) => each !== null),
        groupSizesMax,
      ),
      ...clientMetrics(ofClients.filter((each) => each !== null)),
      buildInfo(this.#options.clusterId),
      ...standardProcessMetrics,
      ...legacyProcessMetrics(),
    ]
  }

  /** Resolves to one line for each problem, or to none if the node is healthy. */
  async problems(): Promise<string[]> {
    const failure = this.#options.failure()
    if (failure !== null) return [`the broker has failed: ${failure.message}`]
    const [states, ...directories] = await Promise.all([
      this.#collect((shard) => shard.state()),
      ...this.#options.logDirectories.map(directoryProblem),
    ])
    const stuck = states.flatMap((state, shard) => (state === null ? [shard] : []))
    // A full directory without replicas harms nobody while another one takes the new ones.
    const hasRoom = states.some((state) => state?.isDiskFull === false)
    const full = states.flatMap((state, shard) => (state?.isDiskFull && (state.hasLogs || !hasRoom) ? [shard] : []))
    return [
      ...stuck.map((shard) => `shard ${shard} did not respond in ${this.#options.stateTimeoutMs} ms`),
      ...directories.filter((problem) => problem !== null),
      ...full.map((shard) => `shard ${shard} rejects records: its log directory has too little free space`),
    ]
  }

  /**
   * If one shard answers before a move and another after it, a partition is missing or there twice. Results that no
   * attempt has got whole count as timed out.
   */
  async #collectWhole<Result>(request: (shard: Shard) => Promise<Result>): Promise<(Result | null)[]> {
    const movedCount = () => this.#options.counters.reduce((sum, each) => sum + each.get(COUNTER.partitionsMoved), 0)
    for (let attempt = 1; ; attempt++) {
      const before = movedCount()
      const results = await this.#collect(request)
      if (movedCount() === before) return results
      if (attempt === COLLECT_ATTEMPTS_MAX) return results.map(() => null)
    }
  }

  /** Resolves to the result of each shard by its number: null if it timed out, and a hole if it does not run. */
  async #collect<Result>(request: (shard: Shard) => Promise<Result>): Promise<(Result | null)[]> {
    const { shards, stateTimeoutMs } = this.#options
    const results: (Result | null)[] = []
    await Promise.all(
      shards().map(async ({ index, shared }) => {
        results[index] = await within(stateTimeoutMs, request(shared), { onOverdue: () => null, keepsAlive: true })
      }),
    )
    return results
  }

  async #ofFeatures(states: readonly (ShardState | null)[]): Promise<Family[]> {
    const { features = [] } = this.#options
    const hasResponded = (shard: number) => states[shard] !== null
    return (await Promise.all(features.map(async (feature) => (await feature.metrics?.(hasResponded)) ?? []))).flat()
  }

  /** A shard has its counters whether or not it runs, so that no series appears late and no sum goes back. */
  #counted(): Family[] {
    const snapshots = this.#options.counters.map((each) => each.snapshot())
    const samplesOf = (counted: CounterName) =>
      snapshots.map((each, shard) => ({ labels: { shard }, value: each[counted] }))
    return [
      ...EXPORTED_COUNTERS.map(([counted, name, help]) => counter(name, help, samplesOf(counted))),
      counter(
        'group_rebalances_total',
        'Completed rebalances of the groups that this broker coordinates, by their first cause.',
        REBALANCE_CAUSES.map((cause) => ({
          labels: { cause },
          value: snapshots.reduce((sum, each) => sum + each[`rebalances:${cause}`], 0),
        })),
      ),
      counter(
        'share_acknowledgements_total',
        'Records that members of share groups have acknowledged.',
        ACKNOWLEDGE_TYPES.map((type) => ({
          labels: { type },
          value: snapshots.reduce((sum, each) => sum + each[`shareAcknowledgements:${type}`], 0),
        })),
      ),
      gauge(
        'fetch_sessions',
        'Fetch sessions of consumers. max.incremental.fetch.session.cache.slots limits their sum.',
        samplesOf('fetchSessions'),
      ),
      gauge(
        'producers',
        'Producers that the partitions remember, each once for each partition. millrace.producers.max limits their sum.',
        samplesOf('producers'),
      ),
      gauge('share_sessions', 'Open sessions of members of share groups.', samplesOf('shareSessions')),
      gauge(
        'journal_size_bytes',
        "Size of the journal's files, which grows under load.",
        samplesOf('journalSizeBytes'),
      ),
    ]
  }

  #times(): Family[] {
    const { histograms } = this.#options
    const of = (place: number) => sumOf(histograms, place)
    return [
      histogram(
        'request_seconds',
        'Time from the arrival of a request until its response is sent, to one tick of the event loop.',
        apis.map(({ key, name }) => ({ labels: { api: name }, ...of(HISTOGRAM.request + key) })),
      ),
      histogram(
        'request_stage_seconds',
        'Request time by stage: queue (behind earlier requests of the connection), append (until the disk write begins), sync (until the fsync, or the write for a topic that is not durable), send (until the response is sent).',
        stagesOf().map(({ stage, api, histogram: place }) => ({ labels: { api, stage }, ...of(place) })),
      ),
      histogram('journal_sync_seconds', 'Time of a journal write and its fsync.', [of(HISTOGRAM.journalSync)]),
    ]
  }

  #threadTimes(): Family[] {
    const threads = this.#options.shards().flatMap((shard) => [...shard.threadTimes().values()])
    const samplesOf = (time: 'ranMs' | 'waitedMs') =>
      threads.map((each) => ({ labels: { shard: each.shard, thread: each.thread }, value: each[time] / 1000 }))
    return [
      counter(
        'shard_busy_seconds_total',
        "CPU time of the shard's own thread, and of those that compute for it. At a rate near 1, the thread is the limit.",
        samplesOf('ranMs'),
      ),
      counter(
        'shard_waiting_seconds_total',
        'Time in which such a thread was runnable, and waited for a core.',
        samplesOf('waitedMs'),
      ),
    ]
  }

  #errors(): Family {
    const counts = ErrorCounts.sum(this.#options.errors).map(({ apiKey, code, count }) => ({
      labels: { api: API_NAMES.get(apiKey) ?? String(apiKey), error: errorName(code) },
      value: count,
    }))
    return counter(
      'request_errors_total',
      'Error codes in responses. Each partition with an error counts once.',
      counts,
    )
  }

  #gauges(states: readonly (ShardState | null)[]): Family[] {
    const { arenaBytes, listenerNames, stateTimeoutMs } = this.#options
    const up = states.flatMap((state, shard) => (state === null ? [] : [{ shard, state }]))
    return [
      gauge(
        'shard_up',
        `1 if the shard responded to this scrape within ${stateTimeoutMs} ms.`,
        states.flatMap((state, shard) => ({ labels: { shard }, value: state === null ? 0 : 1 })),
      ),
      gauge(
        'connections',
        'Open client connections.',
        up.flatMap(({ shard, state }) =>
          listenerNames.map((listener, number) => ({
            labels: { listener, shard },
            value: state.connections[number] ?? 0,
          })),
        ),
      ),
      gauge(
        'requests_in_flight',
        'Requests in flight, including Fetch requests that wait for records.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.requestsInFlight })),
      ),
      gauge(
        'groups_held_bytes',
        'Memory of members, pending member ids and committed offsets.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.groupHeldBytes })),
      ),
      gauge(
        'damaged_replicas',
        'Replicas under repair, or with lost records that no other replica has given.',
        up.flatMap(({ shard, state: { damage } }) => [
          { labels: { shard, state: 'repairing' }, value: damage.repairingCount },
          { labels: { shard, state: 'lost' }, value: damage.lostCount },
        ]),
      ),
      gauge(
        'retention_held',
        '1 if the wall clock has jumped or is wrong, so that time-based retention does not follow it.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.isRetentionHeld ? 1 : 0 })),
      ),
      gauge(
        'held_for_groups_bytes',
        'Bytes due for deletion that a retention hold keeps for groups that have not read them.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.heldForGroups.bytes })),
      ),
      gauge(
        'held_for_groups_used_ratio_max',
        'Highest share of its retention hold limit that any partition uses. Above 1, the oldest records are deleted unread.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.heldForGroups.usedShareMax })),
      ),
      gauge(
        'disk_full',
        '1 if produce requests are rejected because the disk has room only for acknowledged records.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.isDiskFull ? 1 : 0 })),
      ),
      gauge(
        'cleaner_dirty_bytes',
        'Cleanable bytes that the log cleaner has not compacted yet.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.cleaning.dirtyBytes })),
      ),
      gauge(
        'cleaner_dirty_ratio_max',
        'Highest dirty ratio of any compacted partition.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.cleaning.dirtyRatioMax })),
      ),
      gauge(
        'cleaner_idle_seconds',
        'Time since the log cleaner last looked for partitions to compact. It grows during a compaction pass.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.cleaning.idleMs / 1000 })),
      ),
      gauge(
        'cleaner_logs_set_aside',
        'Uncleanable partitions: compaction failed several times, and the log cleaner skips them until the next restart.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.cleaning.logsSetAside })),
      ),
      gauge(
        'open_transaction_seconds',
        'How long the oldest open transaction of a partition has blocked read_committed consumers. Shown from 30 seconds on, or if the transaction is hanging.',
        up.flatMap(({ state }) =>
          state.heldPartitions.map(({ topic, partition, startOffset, producerId, transactionalId, state, ms }) => ({
            labels: {
              topic,
              partition,
              start_offset: startOffset,
              producer_id: producerId,
              transactional_id: transactionalId ?? '',
              state,
            },
            value: ms / 1000,
          })),
        ),
      ),
      gauge(
        'transaction_marker_refused',
        '1 for each transaction marker that a partition rejects. The transactional id is blocked until an operator ends the transaction in that partition.',
        up.flatMap(({ state }) =>
          state.rejectedMarkers.map(({ transactionalId, at, error }) => ({
            labels: { transactional_id: transactionalId, ...at, error: errorName(error) },
            value: 1,
          })),
        ),
      ),
      gauge(
        'arena_held_bytes',
        'Bytes in use of the shard arena.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.arenaHeldBytes })),
      ),
      gauge(
        'arena_bytes',
        'Size of the shard arena, the memory for requests, responses and recent batches.',
        states.flatMap((_, shard) => ({ labels: { shard }, value: arenaBytes })),
      ),
    ]
  }

  #directories(): Family {
    return gauge(
      'log_directory_offline',
      '1 if the log directory has failed and its partitions are offline.',
      this.#options.logDirectories.map(({ path, failure }) => ({
        labels: { directory: path },
        value: failure === null ? 0 : 1,
      })),
    )
  }
}

/**
 * The process metrics under their older names, with the prefix of millrace. process-metrics.ts has the standard names.
 */
function legacyProcessMetrics(): Family[] {
  const { user, system } = process.cpuUsage()
  return [
    gauge('process_resident_memory_bytes', 'Resident memory of the process, including the shard arenas.', [
      { value: process.memoryUsage.rss() },
    ]),
    counter('process_cpu_seconds_total', 'User and system CPU time of all threads of the process.', [
      { value: (user + system) / 1e6 },
    ]),
    gauge('process_uptime_seconds', 'Time since the process started.', [{ value: process.uptime() }]),
  ]
}

async function directoryProblem({ path, failure }: LogDirectory): Promise<string | null> {
  if (failure !== null) return `${path} has failed: ${failure.message}`
  try {
    return (await spaceOf(path)).freeBytes > 0 ? null : `no space is left for ${path}`
  } catch (error) {
    return `${path} cannot be reached: ${(error as Error).message}`
  }
}
