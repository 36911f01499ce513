// What a node shows of itself: its series, and whether it is well. A controller has no shards, and so nothing of theirs.
//
// Thread: control. Counters and histograms are read from shared memory; what changes up and down is asked of each shard,
// which proves that its loop turns, too. A shard that does not answer in time is shown as down and the rest without it.

import { statfs } from '../../lib/node-files.ts'
import { clearTimeout, setTimeout } from '../../lib/timers.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { errorName } from '../../model/error-codes.ts'
import type { ShardState } from '../../net/thread-messages.ts'
import type { CounterName, Counters } from '../../observe/counters.ts'
import { ErrorCounts } from '../../observe/error-counts.ts'
import { HISTOGRAM, type Histograms, stagesOf, sumOf } from '../../observe/histograms.ts'
import { buildInfo, processMetrics } from '../../observe/process-metrics.ts'
import { counter, type Family, gauge, histogram, render, type Sample } from '../../observe/prometheus.ts'
import type { GroupLag, GroupLags } from '../../shard/reports/group-lags.ts'
import type { AllPartitionOffsets, PartitionOffsets, ReplicaLag } from '../../shard/reports/partition-offsets.ts'
import { apis } from '../../wire/generated/apis.ts'
import type { ShardHandle } from '../threads/shard-handle.ts'
import { partitionMetrics } from './partition-metrics.ts'
import type { QuorumMetrics } from './quorum-metrics.ts'

/** `failure`: null while it serves. */
type LogDirectory = { readonly path: string; readonly failure: Error | null }
type Shard = Pick<ShardHandle, 'state' | 'groupLags' | 'partitionOffsets'>

export interface BrokerMetricsOptions {
  readonly image: MetadataImage
  readonly shards: readonly Shard[]
  /** Of the shards, in order. */
  readonly counters: readonly Counters[]
  readonly histograms: readonly Histograms[]
  /** The counts of each shard, then those of the control thread. */
  readonly errors: readonly ErrorCounts[]
  readonly arenaBytes: number
  readonly listenerNames: readonly string[]
  readonly logDirectories: readonly LogDirectory[]
  /** How many replicas of the topic's partitions must be in sync for acks=all. */
  readonly inSyncMinOf: (topic: string) => number
  /** Of how many partitions of groups the lag is shown. */
  readonly groupLagsMax: number
  /** Of how many partitions the offsets are shown. */
  readonly partitionOffsetsMax: number
  /** How long a shard may take to answer. */
  readonly stateTimeoutMs: number
  /** What ended the broker; null while it is well. */
  readonly failure: () => Error | null
  /** Those of a cluster's node. */
  readonly quorum?: () => QuorumMetrics
}

/** Each is a family of one sample a shard. */
const COUNTED: readonly (readonly [CounterName, name: string, help: string])[] = [
  ['receivedBytes', 'received_bytes_total', 'Bytes received from clients.'],
  ['sentBytes', 'sent_bytes_total', 'Bytes sent to clients.'],
  ['sendfileBytes', 'sendfile_bytes_total', 'Of the bytes sent, those that went from a file without a copy.'],
  ['coldReads', 'cold_reads_total', 'Answers that waited until a disk had read what they send from a file.'],
  ['coldReadBytes', 'cold_read_bytes_total', 'Bytes read from a disk for consumers that are behind.'],
  ['appendedBatches', 'appended_batches_total', 'Record batches appended.'],
  ['appendedRecords', 'appended_records_total', 'Records appended.'],
  ['appendedBytes', 'appended_bytes_total', 'Bytes of record batches appended.'],
  ['fetchedMemoryBytes', 'fetched_memory_bytes_total', 'Bytes of record batches fetched from memory.'],
  ['fetchedFileBytes', 'fetched_file_bytes_total', 'Bytes of record batches fetched from segment files.'],
  ['throttledSentBytes', 'throttled_sent_bytes_total', 'Bytes that throttled replicas on other brokers got from here.'],
  [
    'throttledReceivedBytes',
    'throttled_received_bytes_total',
    'Bytes that throttled replicas here got from other brokers.',
  ],
  ['journalGroups', 'journal_groups_total', 'Journal groups written and synced.'],
  ['journalBytes', 'journal_bytes_total', 'Bytes written to the journal.'],
  ['drainedBytes', 'drained_bytes_total', 'Bytes moved from memory to segment files.'],
  [
    'directBytes',
    'direct_bytes_total',
    'Bytes written to segment files past the journal: of os topics, and of what streams.',
  ],
  ['uncachedBytes', 'uncached_bytes_total', 'Bytes written to segment files past the page cache.'],
  ['streamSyncs', 'stream_syncs_total', 'Syncs of segment files for durable partitions that stream past the journal.'],
  ['carriedBytes', 'carried_bytes_total', 'Bytes written into the journal once more instead of to segment files.'],
  ['checkpoints', 'checkpoints_total', 'Checkpoints written.'],
  ['checkpointBytes', 'checkpoint_bytes_total', 'Bytes of checkpoints written.'],
  ['retentionSegments', 'retention_deleted_segments_total', 'Segments deleted by retention.'],
  ['retentionBytes', 'retention_deleted_bytes_total', 'Bytes of segments deleted by retention.'],
  [
    'unreadBytes',
    'unread_deleted_bytes_total',
    'Bytes that retention or compaction deleted before groups had read them that it waits for: no more was kept.',
  ],
  ['scrubbedBytes', 'scrubbed_bytes_total', 'Bytes of sealed segments that were read again to be checked.'],
  ['damagedSegments', 'damaged_segments_total', 'Segments that the disk has changed something in.'],
  ['repairedSegments', 'repaired_segments_total', 'Of these, the ones that another replica has made whole again.'],
  ['cleanedLogs', 'cleaner_passes_total', 'Logs compacted, each time counted.'],
  ['cleanerReadBytes', 'cleaner_read_bytes_total', 'Bytes that compaction read.'],
  ['cleanerWrittenBytes', 'cleaner_written_bytes_total', 'Bytes that compaction wrote.'],
  ['ticks', 'event_loop_ticks_total', "Turns of the shard's event loop."],
]

const API_NAMES: ReadonlyMap<number, string> = new Map(apis.map(({ key, name }) => [key, name]))

export class BrokerMetrics {
  readonly #options: BrokerMetricsOptions

  constructor(options: BrokerMetricsOptions) {
    this.#options = options
  }

  /** In Prometheus' text format. */
  async text(): Promise<string> {
    const [ofAnyProcess, states, lags, offsets] = await Promise.all([
      processMetrics(),
      this.#asked((shard) => shard.state()),
      this.#asked((shard) => shard.groupLags()),
      this.#asked((shard) => shard.partitionOffsets()),
    ])
    const { image, inSyncMinOf } = this.#options
    const quorum = this.#options.quorum?.()
    return render([
      ...this.#counted(),
      ...this.#times(),
      this.#errors(),
      ...this.#ofNow(states),
      this.#directories(),
      ...partitionMetrics(image, inSyncMinOf, quorum?.isLeaderHeard ?? true),
      ...(quorum?.families ?? []),
      ...this.#partitionOffsets(offsets.filter((each) => each !== null)),
      ...this.#groups(lags.filter((each) => each !== null)),
      buildInfo(),
      ...ofAnyProcess,
      ...ofProcess(),
    ])
  }

  /** What is wrong, in words; nothing when all is well. */
  async problems(): Promise<string[]> {
    const failure = this.#options.failure()
    if (failure !== null) return [`the broker has failed: ${failure.message}`]
    const [states, ...directories] = await Promise.all([
      this.#asked((shard) => shard.state()),
      ...this.#options.logDirectories.map(directoryProblem),
    ])
    const stuck = states.flatMap((state, shard) => (state === null ? [shard] : []))
    const full = states.flatMap((state, shard) => (state?.isDiskFull ? [shard] : []))
    return [
      ...stuck.map((shard) => `shard ${shard} did not answer in ${this.#options.stateTimeoutMs} ms`),
      ...directories.filter((problem) => problem !== null),
      ...full.map((shard) => `shard ${shard} takes no records: its log directory has too little room left`),
    ]
  }

  /** Null: no answer in time. */
  async #asked<Answer>(ask: (shard: Shard) => Promise<Answer>): Promise<(Answer | null)[]> {
    const { shards, stateTimeoutMs } = this.#options
    let timer: NodeJS.Timeout | undefined
    const late = new Promise<null>((resolve) => {
      timer = setTimeout(resolve, stateTimeoutMs, null)
    })
    try {
      return await Promise.all(shards.map((shard) => Promise.race([ask(shard), late])))
    } finally {
      clearTimeout(timer)
    }
  }

  #counted(): Family[] {
    const snapshots = this.#options.counters.map((each) => each.snapshot())
    const samplesOf = (counted: CounterName) =>
      snapshots.map((each, shard) => ({ labels: { shard }, value: each[counted] }))
    return [
      ...COUNTED.map(([counted, name, help]) => counter(name, help, samplesOf(counted))),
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
        'From the arrival of a request to the departure of its answer, to the turn of the event loop.',
        apis.map(({ key, name }) => ({ labels: { api: name }, ...of(HISTOGRAM.request + key) })),
      ),
      histogram(
        'request_stage_seconds',
        'Of that: queue, behind others of its connection; append, until the batch goes to the disk; sync, until it is durable, or written if the topic is not; send, until the answer has left.',
        stagesOf().map(({ stage, api, histogram: place }) => ({ labels: { api, stage }, ...of(place) })),
      ),
      histogram('journal_sync_seconds', 'Write and sync of a journal group.', [of(HISTOGRAM.journalSync)]),
    ]
  }

  #errors(): Family {
    const counts = ErrorCounts.sum(this.#options.errors).map(({ apiKey, code, count }) => ({
      labels: { api: API_NAMES.get(apiKey) ?? String(apiKey), error: errorName(code) },
      value: count,
    }))
    return counter(
      'request_errors_total',
      'Errors in answers; an answer has one for each partition that has one.',
      counts,
    )
  }

  #ofNow(states: readonly (ShardState | null)[]): Family[] {
    const { arenaBytes, listenerNames, stateTimeoutMs } = this.#options
    const up = states.flatMap((state, shard) => (state === null ? [] : [{ shard, state }]))
    return [
      gauge(
        'shard_up',
        `Whether the shard answered within ${stateTimeoutMs} ms.`,
        states.map((state, shard) => ({ labels: { shard }, value: state === null ? 0 : 1 })),
      ),
      gauge(
        'connections',
        'Open connections of clients.',
        up.flatMap(({ shard, state }) =>
          listenerNames.map((listener, number) => ({
            labels: { listener, shard },
            value: state.connections[number] ?? 0,
          })),
        ),
      ),
      gauge(
        'requests_in_flight',
        'Requests begun and not answered, those that wait for records to fetch among them.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.requestsInFlight })),
      ),
      gauge(
        'groups_held_bytes',
        'Memory of groups: members, ids that were given out, committed offsets.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.groupHeldBytes })),
      ),
      gauge(
        'retention_held',
        'Whether the clock has jumped, so that retention by time goes by the time that has passed instead.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.isRetentionHeld ? 1 : 0 })),
      ),
      gauge(
        'held_for_groups_bytes',
        'Bytes that are due to be deleted, and kept for groups that have not read them.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.heldForGroups.bytes })),
      ),
      gauge(
        'held_for_groups_used_ratio_max',
        'Of the partition that is nearest to a limit of what is kept for groups: how much of it is used. Beyond 1 the oldest goes unread.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.heldForGroups.usedShareMax })),
      ),
      gauge(
        'disk_full',
        'Whether producers are refused because the disk has no room but for what is acknowledged.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.isDiskFull ? 1 : 0 })),
      ),
      gauge(
        'cleaner_dirty_bytes',
        'Bytes of compacted logs that could be compacted and were not yet.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.cleaning.dirtyBytes })),
      ),
      gauge(
        'cleaner_dirty_ratio_max',
        'Of the compacted log that needs it most, the share of these.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.cleaning.dirtyRatioMax })),
      ),
      gauge(
        'cleaner_idle_seconds',
        'Since it was last looked which logs are to be compacted; while one is, it is not.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.cleaning.idleMs / 1000 })),
      ),
      gauge(
        'cleaner_logs_set_aside',
        'Logs that could not be compacted several times, and are left alone until the next start.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.cleaning.logsSetAside })),
      ),
      gauge(
        'open_transaction_seconds',
        'How long the readers of committed records of a partition have waited for its oldest transaction, if it is half a minute or the transaction hangs.',
        up.flatMap(({ state }) =>
          state.heldPartitions.map(({ topic, partition, startOffset, producerId, transactionalId, state, ms }) => ({
            labels: {
              ...{ topic, partition, start_offset: startOffset, producer_id: producerId },
              ...{ transactional_id: transactionalId ?? '', state },
            },
            value: ms / 1000,
          })),
        ),
      ),
      gauge(
        'transaction_marker_refused',
        'A partition refuses the end of a transaction: its transactional id waits until an operator ends it there.',
        up.flatMap(({ state }) =>
          state.refusedMarkers.map(({ transactionalId, at, error }) => ({
            labels: { transactional_id: transactionalId, ...at, error: errorName(error) },
            value: 1,
          })),
        ),
      ),
      gauge(
        'arena_held_bytes',
        'Memory for requests, answers and recent batches that is in use.',
        up.map(({ shard, state }) => ({ labels: { shard }, value: state.arenaHeldBytes })),
      ),
      gauge(
        'arena_bytes',
        'Memory for requests, answers and recent batches.',
        states.map((_, shard) => ({ labels: { shard }, value: arenaBytes })),
      ),
    ]
  }

  #directories(): Family {
    return gauge(
      'log_directory_offline',
      'Whether the log directory has failed, and its partitions with it.',
      this.#options.logDirectories.map(({ path, failure }) => ({
        labels: { directory: path },
        value: failure === null ? 0 : 1,
      })),
    )
  }

  /** By the leader. */
  #replicaLags(lags: readonly ReplicaLag[]): Family[] {
    const labelled = ({ topic, partition, replica }: ReplicaLag) => ({ topic, partition, replica })
    return [
      gauge(
        'replica_lag',
        'Records of its leader that a replica lacks. Those that lack none are not shown.',
        lags.map((lag) => ({ labels: labelled(lag), value: lag.records })),
      ),
      gauge(
        'replica_lag_seconds',
        'The time since it last had everything.',
        lags.flatMap((lag) => (lag.ms === null ? [] : { labels: labelled(lag), value: lag.ms / 1000 })),
      ),
    ]
  }

  #partitionOffsets(answers: readonly AllPartitionOffsets[]): Family[] {
    const all = answers.flatMap(({ offsets }) => offsets)
    const shown = all.slice(0, this.#options.partitionOffsetsMax)
    const leftOut = answers.reduce((sum, answer) => sum + answer.leftOut, all.length - shown.length)
    const each = (shownOf: (offsets: PartitionOffsets) => number) =>
      shown.map((offsets) => {
        const { topic, partition } = offsets
        return { labels: { topic, partition }, value: shownOf(offsets) }
      })
    return [
      gauge(
        'partition_durable_offset',
        'Records before it survive a power cut.',
        each(({ durableOffset }) => durableOffset),
      ),
      gauge(
        'partition_high_watermark',
        'Consumers may read up to here.',
        each(({ highWatermark }) => highWatermark),
      ),
      gauge(
        'partition_log_end_offset',
        'Where the next record goes.',
        each(({ logEndOffset }) => logEndOffset),
      ),
      ...this.#replicaLags(answers.flatMap(({ lags }) => lags).slice(0, this.#options.partitionOffsetsMax)),
      gauge('partition_offsets_left_out', 'Partitions beyond those whose offsets are shown.', [{ value: leftOut }]),
    ]
  }

  #groups(answers: readonly GroupLags[]): Family[] {
    const all = answers.flatMap(({ lags }) => lags)
    const shown = all.slice(0, this.#options.groupLagsMax)
    const leftOut = answers.reduce((sum, answer) => sum + answer.leftOut, all.length - shown.length)
    const labelled = ({ group, topic, partition }: GroupLag) => ({ group, topic, partition })
    const known: Sample[] = []
    const unknown: Sample[] = []
    for (const lag of shown) {
      const { committedOffset, endOffset } = lag
      // A group that was reset past the end, or whose partition was truncated, is not behind.
      if (typeof endOffset === 'number')
        known.push({ labels: labelled(lag), value: Math.max(0, endOffset - committedOffset) })
      else unknown.push({ labels: { ...labelled(lag), cause: endOffset.unknown }, value: 1 })
    }
    return [
      gauge('group_lag', 'Records between the committed offset and the end of the partition.', known),
      gauge(
        'group_lag_unknown',
        'Stands in for the lag while the leader of the partition does not tell its end.',
        unknown,
      ),
      gauge(
        'group_committed_offset',
        'Where the group reads on.',
        shown.map((lag) => ({ labels: labelled(lag), value: lag.committedOffset })),
      ),
      gauge('group_lags_left_out', 'Committed offsets beyond those whose lag is shown.', [{ value: leftOut }]),
    ]
  }
}

/** By the names that they had before there were the standard ones. */
function ofProcess(): Family[] {
  const { user, system } = process.cpuUsage()
  return [
    gauge('process_resident_memory_bytes', 'Memory of the process, its arenas included.', [
      { value: process.memoryUsage.rss() },
    ]),
    counter('process_cpu_seconds_total', 'CPU time of the process, all threads.', [{ value: (user + system) / 1e6 }]),
    gauge('process_uptime_seconds', 'Since the start of the process.', [{ value: process.uptime() }]),
  ]
}

async function directoryProblem({ path, failure }: LogDirectory): Promise<string | null> {
  if (failure !== null) return `${path} has failed: ${failure.message}`
  try {
    const { bavail, bsize } = await statfs(path)
    return bavail * bsize > 0 ? null : `no space is left for ${path}`
  } catch (error) {
    return `${path} cannot be reached: ${(error as Error).message}`
  }
}
