// The metrics and the health check of a mock broker.
import { describe, expect, test } from 'vitest'
import { largestOf } from '../../../src/base/lib/largest.ts'
import type { Traffic } from '../../../src/base/model/private-calls.ts'
import { COUNTER } from '../../../src/base/observe/counters.ts'
import { counter, render } from '../../../src/base/observe/prometheus.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { NodeTraffic } from '../../../src/server/broker/threads/node-traffic.ts'
import { brokerRecord, partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { late, NO_LAGS, shardWith, stage } from './staged-metrics.ts'

const linesOf = (text: string, series: string) => text.split('\n').filter((line) => line.startsWith(series))

test('counters, gauges and histograms, each with its type', async () => {
  const { metrics, counters, histograms } = stage()
  counters.set(COUNTER.clientReceivedBytes, 5_000_000_000)
  histograms.observeRequest(0, 0, 0, 50, 100)
  histograms.observeRequest(0, 0, 0, 0, 1_000_000)
  const text = await metrics.text()
  expect(text).toContain(
    '# TYPE millrace_received_bytes_total counter\nmillrace_received_bytes_total{shard="0"} 5000000000\n',
  )
  expect(linesOf(text, 'millrace_connections{')).toEqual([
    'millrace_connections{listener="PLAINTEXT",shard="0"} 2',
    'millrace_connections{listener="INSIDE",shard="0"} 0',
  ])
  expect(linesOf(text, 'millrace_requests_in_flight')).toEqual(['millrace_requests_in_flight{shard="0"} 3'])
  expect(text).toContain('millrace_shard_busy_seconds_total{shard="0",thread="shard"} 1.5\n')
  expect(linesOf(text, 'millrace_retention_held')).toEqual(['millrace_retention_held{shard="0"} 1'])
  expect(linesOf(text, 'millrace_disk_full')).toEqual(['millrace_disk_full{shard="0"} 0'])
  expect(linesOf(text, 'millrace_open_transaction_seconds')).toEqual([
    'millrace_open_transaction_seconds{topic="orders",partition="0",start_offset="8",producer_id="9",transactional_id="",state="Hanging"} 31.5',
  ])
  expect(linesOf(text, 'millrace_transaction_marker_refused')).toEqual([
    'millrace_transaction_marker_refused{transactional_id="till",topic="orders",partition="3",error="INVALID_PRODUCER_EPOCH"} 1',
  ])
  const buckets = linesOf(text, 'millrace_request_seconds_bucket{api="Produce"')
  expect(buckets[0]).toBe('millrace_request_seconds_bucket{api="Produce",le="0.000064"} 0')
  expect(buckets[2]).toBe('millrace_request_seconds_bucket{api="Produce",le="0.000128"} 1')
  expect(buckets.at(-1)).toBe('millrace_request_seconds_bucket{api="Produce",le="+Inf"} 2')
  expect(text).toContain('millrace_request_seconds_sum{api="Produce"} 1.0001\n')
  expect(text).toContain('millrace_request_seconds_count{api="Produce"} 2\n')
  expect(text).not.toContain('api="Fetch"')
})

test('every line is valid for Prometheus, and no series appears twice', async () => {
  const { metrics, histograms } = stage({ listenerNames: ['a"b\\c\nd'] })
  for (let key = 0; key < 61; key++) histograms.observeRequest(key, 0, 0, 0, 1)
  const text = await metrics.text()
  const comment = /^# (HELP|TYPE) (millrace|process)_[a-z_]+ \S.*$/
  const sample =
    /^(?:millrace|process)_[a-z_]+(\{[a-z_]+="([^"\\\n]|\\["\\n])*"(,[a-z_]+="([^"\\\n]|\\["\\n])*")*\})? (\d[\d.e+-]*|\+Inf)$/
  const lines = text.trimEnd().split('\n')
  expect(lines.filter((line) => !comment.test(line) && !sample.test(line))).toEqual([])
  const series = lines.filter((line) => sample.test(line)).map((line) => line.slice(0, line.lastIndexOf(' ')))
  expect(series.length).toBe(new Set(series).size)
  const words = render([counter('words_total', 'Words.', [{ labels: { word: '"' }, value: 1 }])])
  expect(words).toContain('millrace_words_total{word="\\""} 1\n')
})

test("errors are counted by API and by Kafka's error name, on every thread", async () => {
  const { metrics, errors, controlErrors } = stage()
  for (const thread of [errors, controlErrors]) thread.add(0, 6)
  errors.add(32, -1)
  errors.add(0, 9999)
  expect(linesOf(await metrics.text(), 'millrace_request_errors_total')).toEqual([
    'millrace_request_errors_total{api="Produce",error="NOT_LEADER_OR_FOLLOWER"} 2',
    'millrace_request_errors_total{api="DescribeConfigs",error="UNKNOWN_SERVER_ERROR"} 1',
  ])
})

test('the standard process metrics and the build info are exported', async () => {
  const text = await stage().metrics.text()
  const value = (name: string) => Number(linesOf(text, `${name} `)[0]?.split(' ')[1])
  expect(linesOf(text, '# TYPE process_')).toEqual([
    '# TYPE process_cpu_seconds_total counter',
    '# TYPE process_resident_memory_bytes gauge',
    '# TYPE process_virtual_memory_bytes gauge',
    '# TYPE process_start_time_seconds gauge',
    '# TYPE process_open_fds gauge',
    '# TYPE process_max_fds gauge',
  ])
  expect(Math.abs(value('process_start_time_seconds') - (Date.now() / 1000 - process.uptime()))).toBeLessThan(5)
  expect(value('process_virtual_memory_bytes')).toBeGreaterThan(value('process_resident_memory_bytes'))
  expect(value('process_open_fds')).toBeGreaterThan(2)
  expect(value('process_open_fds')).toBeLessThan(value('process_max_fds'))
  expect(linesOf(text, 'millrace_build_info')).toEqual([
    expect.stringMatching(
      /^millrace_build_info\{version="\d+\.\d+\.\d+.*",node="v\d+\..*",cluster_id="the-cluster"\} 1$/,
    ),
  ])
})

test('a broker is healthy while its shards respond and its log directory exists', async () => {
  expect(await stage().metrics.problems()).toEqual([])
  expect(await stage({ shards: [late] }).metrics.problems()).toEqual(['shard 0 did not respond in 10 ms'])
  const logDirectories = [
    { path: '/nowhere/at/all', failure: null },
    { path: '/failed', failure: new Error('EIO') },
  ]
  expect(await stage({ logDirectories }).metrics.problems()).toEqual([
    expect.stringMatching(/^\/nowhere\/at\/all cannot be reached: ENOENT/),
    '/failed has failed: EIO',
  ])
  expect(linesOf(await stage({ logDirectories }).metrics.text(), 'millrace_log_directory_offline')).toEqual([
    'millrace_log_directory_offline{directory="/nowhere/at/all"} 0',
    'millrace_log_directory_offline{directory="/failed"} 1',
  ])
  expect(await stage({ failure: () => new Error('fdatasync: EIO') }).metrics.problems()).toEqual([
    'the broker has failed: fdatasync: EIO',
  ])
})

test('a shard that does not respond is shown as down, and the scrape goes on without it', async () => {
  const text = await stage({ shards: [late] }).metrics.text()
  expect(text).toContain('millrace_shard_up{shard="0"} 0\n')
  expect(text).not.toContain('millrace_connections')
  expect(text).toContain('millrace_received_bytes_total')
})

test('consumer lag is shown for a limited number of partitions, with a count of the rest', async () => {
  const lag = (group: string, partition: number, committedOffset: number, endOffset: number) => {
    return { group, topic: 'orders', partition, committedOffset, endOffset, secondsToLoss: Number.POSITIVE_INFINITY }
  }
  const shard = (lags: ReturnType<typeof lag>[], leftOut: number) =>
    shardWith({ groupLags: () => Promise.resolve({ ...NO_LAGS, lags, leftOut }) })
  const shards = [
    shard([lag('a"', 0, 4, 10), lag('a"', 1, 12, 10)], 5),
    late,
    shard([lag('b', 0, 0, 0), lag('c', 0, 1, 1)], 0),
  ]
  const text = await stage({ shards, groupLagsMax: 3 }).metrics.text()
  expect(linesOf(text, 'millrace_group_').filter((line) => !line.includes('rebalances'))).toEqual([
    'millrace_group_lag{group="a\\"",topic="orders",partition="0"} 6',
    'millrace_group_lag{group="a\\"",topic="orders",partition="1"} 0',
    'millrace_group_lag{group="b",topic="orders",partition="0"} 0',
    'millrace_group_committed_offset{group="a\\"",topic="orders",partition="0"} 4',
    'millrace_group_committed_offset{group="a\\"",topic="orders",partition="1"} 12',
    'millrace_group_committed_offset{group="b",topic="orders",partition="0"} 0',
    'millrace_group_lags_left_out 6',
    'millrace_group_topic_lags_left_out 0',
    'millrace_group_lags_age_seconds 0',
    'millrace_group_members_left_out 0',
  ])
  const withLagging = stage({ shards: [shards[0]!, shards[2]!, shard([lag('d', 0, 0, 1)], 0)], groupLagsMax: 3 })
  expect(await withLagging.metrics.text()).toContain('millrace_group_lag{group="d",topic="orders",partition="0"} 1')
})

test('the sums of lag add up over the shards, and an unknown one is NaN', async () => {
  const shard = (records: number, ageMs: number) => {
    const sums = [
      { group: 'a', topic: 'orders', records: 2 },
      { group: 'b', topic: 'orders', records },
    ]
    return shardWith({ groupLags: async () => ({ ...NO_LAGS, sums, ageMs }) })
  }
  const text = await stage({ shards: [shard(1, 0), shard(Number.NaN, 15_000)] }).metrics.text()
  expect([...linesOf(text, 'millrace_group_topic_lag{'), ...linesOf(text, 'millrace_group_lags_age')]).toEqual([
    'millrace_group_topic_lag{group="a",topic="orders"} 4',
    'millrace_group_topic_lag{group="b",topic="orders"} NaN',
    'millrace_group_lags_age_seconds 15',
  ])
})

test('offsets and sizes are shown for a limited number of partitions, the led ones first', async () => {
  const offsets = (partition: number, durableOffset: number, highWatermark: number, logEndOffset: number) => {
    const isLed = partition < 2
    return {
      topic: 'orders',
      partition,
      isLed,
      durableOffset,
      highWatermark,
      logEndOffset,
      logStartOffset: 2,
      sizeBytes: 80,
    }
  }
  const shard = (all: ReturnType<typeof offsets>[], leftOut: number) =>
    shardWith({ partitionOffsets: () => Promise.resolve({ offsets: all, lags: [], leftOut }) })
  const shards = [shard([offsets(0, 4, 9, 10)], 5), late, shard([offsets(2, 1, 1, 1), offsets(1, 7, 7, 7)], 0)]
  const text = await stage({ shards }).metrics.text()
  expect(linesOf(text, 'millrace_partition_')).toEqual([
    'millrace_partition_durable_offset{topic="orders",partition="0"} 4',
    'millrace_partition_durable_offset{topic="orders",partition="1"} 7',
    'millrace_partition_high_watermark{topic="orders",partition="0"} 9',
    'millrace_partition_high_watermark{topic="orders",partition="1"} 7',
    'millrace_partition_log_end_offset{topic="orders",partition="0"} 10',
    'millrace_partition_log_end_offset{topic="orders",partition="1"} 7',
    'millrace_partition_log_start_offset{topic="orders",partition="0"} 2',
    'millrace_partition_log_start_offset{topic="orders",partition="1"} 2',
    'millrace_partition_size_bytes{topic="orders",partition="0"} 80',
    'millrace_partition_size_bytes{topic="orders",partition="1"} 80',
    'millrace_partition_offsets_left_out 6',
  ])
})

test('lagging followers are shown, with the time since they were last caught up', async () => {
  const lag = (replica: number, records: number, ms: number | null) => ({
    topic: 't',
    partition: 0,
    replica,
    records,
    ms,
  })
  const lags = [lag(2, 70, 1500), lag(3, 100, null)]
  const shards = [shardWith({ partitionOffsets: () => Promise.resolve({ offsets: [], lags, leftOut: 0 }) })]
  expect(linesOf(await stage({ shards }).metrics.text(), 'millrace_replica_')).toEqual([
    'millrace_replica_lag{topic="t",partition="0",replica="2"} 70',
    'millrace_replica_lag{topic="t",partition="0",replica="3"} 100',
    'millrace_replica_lag_seconds{topic="t",partition="0",replica="2"} 1.5',
  ])
})

test('offline, under-min-ISR and under-replicated partitions are counted', async () => {
  const image = new MetadataImage()
  const partitions = [
    { isr: [1, 2, 3] },
    { isr: [1, 2] },
    { isr: [1] },
    { isr: [3], leader: -1 },
    // This partition has all of its replicas in the ISR.
    { isr: [1], replicas: [1] },
    // A reassignment adds replicas to this partition.
    { isr: [1], addingReplicas: [2, 3] },
  ]
  const records = partitions.map((each, i) => partitionRecord(1, i, { replicas: [1, 2, 3], directories: [], ...each }))
  image.apply({ offset: 10, epoch: 1, records: [brokerRecord(1), topicRecord('t', 1), ...records] })
  const text = await stage({ image, minIsrOf: () => 2 }).metrics.text()
  expect(linesOf(text, 'millrace_offline_partitions ')).toEqual(['millrace_offline_partitions 1'])
  expect(linesOf(text, 'millrace_under_replicated_partitions ')).toEqual(['millrace_under_replicated_partitions 3'])
  expect(linesOf(text, 'millrace_moving_partitions ')).toEqual(['millrace_moving_partitions 1'])
  expect(linesOf(text, 'millrace_under_min_isr_partitions ')).toEqual(['millrace_under_min_isr_partitions 2'])
})

test('a broker counts the partitions that it leads, and shows the under-replicated ones first', async () => {
  const image = new MetadataImage()
  const partitions = [
    { isr: [1, 2, 3] },
    { isr: [1, 2], replicas: [2, 1, 3] },
    { isr: [1] },
    // These two have fewer replicas than min.insync.replicas, and need them all.
    { isr: [1], replicas: [1] },
    { isr: [1], addingReplicas: [2, 3] },
    // Another broker counts these two.
    { isr: [2], leader: 2 },
    { isr: [2], leader: 2, replicas: [2, 3] },
  ]
  const records = partitions.map((each, i) => partitionRecord(1, i, { replicas: [1, 2, 3], directories: [], ...each }))
  image.apply({ offset: 10, epoch: 1, records: [brokerRecord(1), brokerRecord(2), topicRecord('t', 1), ...records] })
  const scrape = (nodeId: number) => stage({ image, nodeId, minIsrOf: () => 2, partitionOffsetsMax: 2 }).metrics.text()
  const text = await scrape(1)
  expect(linesOf(text, 'millrace_broker_')).toEqual([
    'millrace_broker_info{id="1",address="host1:9092"} 1',
    'millrace_broker_replicas 6',
    'millrace_broker_leaders 5',
    'millrace_broker_at_min_isr_partitions 3',
    'millrace_broker_under_min_isr_partitions 1',
    'millrace_broker_under_replicated_partitions 2',
  ])
  expect(linesOf(text, 'millrace_partition_').filter((line) => /isr|preferred/.test(line))).toEqual([
    'millrace_partition_preferred_leader{topic="t",partition="1"} 2',
    'millrace_partition_preferred_leader{topic="t",partition="2"} 1',
    'millrace_partition_isr{topic="t",partition="1"} 2',
    'millrace_partition_isr{topic="t",partition="2"} 1',
    'millrace_partition_min_isr{topic="t",partition="1"} 2',
    'millrace_partition_min_isr{topic="t",partition="2"} 2',
  ])
  expect(linesOf(await scrape(9), 'millrace_broker_')).toEqual([])
})

test('the members of the largest groups are counted, unless the id is too long for a label', async () => {
  const shard = (counts: Record<string, number>, leftOut: number) => {
    const sizes = Object.entries(counts).map(([group, memberCount]) => ({ group, memberCount }))
    return shardWith({ groupSizes: async () => ({ sizes, leftOut }) })
  }
  const shards = [shard({ small: 1, 'a"\n': 2 }, 5), late, shard({ large: 3, ['x'.repeat(256)]: 9 }, 0)]
  expect(linesOf(await stage({ shards, groupSizesMax: 2 }).metrics.text(), 'millrace_group_members')).toEqual([
    'millrace_group_members{group="large"} 3',
    'millrace_group_members{group="a\\"\\n"} 2',
    'millrace_group_members_left_out 7',
  ])
})

const written = (topic: string, inBytes: number): Traffic => ({ topic, inBytes, inRecords: 1, outBytes: 0 })

test('the largest items are those of a full stable sort, at any limit', () => {
  const items = [3, 0, 5, 3, 0, 9, 3].map((weight, place) => ({ weight, place }))
  const sorted = items.toSorted((a, b) => b.weight - a.weight)
  for (let countMax = 0; countMax <= items.length + 1; countMax++)
    expect(largestOf(items, countMax, ({ weight }) => weight)).toEqual(sorted.slice(0, countMax))
})

describe('the series of topics', () => {
  const image = new MetadataImage()
  const records = ['a', 'b', 'c', 'd', 'e', 'f', 'elsewhere'].flatMap((name, i) => [
    topicRecord(name, i + 1),
    partitionRecord(i + 1, 0, { replicas: [name === 'elsewhere' ? 2 : 1] }),
  ])
  image.apply({ offset: 10, epoch: 1, records: [brokerRecord(1), brokerRecord(2), ...records] })
  const sized = (sizes: Record<string, number>) => shardWith({ topicSizes: async () => new Map(Object.entries(sizes)) })
  const topicTraffic = async () =>
    [written('d', 10), written('f', 30), written('e', 20)].map((total) => ({ ...total, rate: total.inBytes }))

  test('keep the busiest, and the largest by their size on all shards', async () => {
    const shards = [sized({ a: 50, b: 40, f: 1 }), sized({ b: 40, c: 60, d: 2 })]
    const text = await stage({ image, shards, topicTraffic, topicsShownMax: 4 }).metrics.text()
    expect(linesOf(text, 'millrace_topic_size_bytes')).toEqual([
      'millrace_topic_size_bytes{topic="e"} 0',
      'millrace_topic_size_bytes{topic="f"} 1',
      'millrace_topic_size_bytes{topic="b"} 80',
      'millrace_topic_size_bytes{topic="c"} 60',
    ])
    expect(linesOf(text, 'millrace_topic_appended_bytes_total').map((line) => line.split('"').slice(1))).toEqual([
      ['e', '} 20'],
      ['f', '} 30'],
      ['b', '} 0'],
      ['c', '} 0'],
    ])
    expect(linesOf(text, 'millrace_topics_left_out')).toEqual(['millrace_topics_left_out 2'])
  })

  test('have no size while a shard does not respond', async () => {
    const text = await stage({ image, shards: [sized({ f: 1 }), late], topicTraffic }).metrics.text()
    expect(linesOf(text, 'millrace_topic_size_bytes')).toEqual([])
    expect(text).toContain('millrace_topic_appended_bytes_total{topic="f"} 30\n')
  })
})

describe("a node's traffic", () => {
  /** The shard responds to each call when the test says so. */
  function play() {
    const calls: ((taken: readonly Traffic[]) => void)[] = []
    const shard = { call: { takeTraffic: () => new Promise<readonly Traffic[]>((resolve) => calls.push(resolve)) } }
    const world = { nowMs: 0, deleted: '' }
    const traffic = new NodeTraffic({
      clock: { nowMs: () => world.nowMs },
      shards: () => [shard],
      hasTopic: (name) => name !== world.deleted,
    })
    const collect = async (afterMs: number, ...taken: Traffic[]) => {
      world.nowMs += afterMs
      const totals = traffic.collect()
      calls.shift()!(taken)
      return largestOf(await totals, 9, ({ rate }) => rate).map(({ topic, inBytes }) => `${topic} ${inBytes}`)
    }
    return { traffic, calls, world, collect }
  }

  test('has the part of a late shard once, and that of an ended one, until the topic is deleted', async () => {
    const { traffic, calls, world, collect } = play()
    expect(await collect(1000, written('a', 10))).toEqual(['a 10'])
    expect(await traffic.collect(0)).toMatchObject([{ topic: 'a', inBytes: 10 }])
    expect(await traffic.collect(0)).toMatchObject([{ topic: 'a', inBytes: 10 }])
    expect(calls).toHaveLength(1)
    expect(await collect(1000, written('a', 5))).toEqual(['a 15'])
    traffic.onShardEnded([written('a', 100), written('b', 1)])
    expect(await collect(1000)).toEqual(['a 115', 'b 1'])
    world.deleted = 'a'
    expect(await collect(1000)).toEqual(['b 1'])
  })

  test('ranks a topic that is busy now before one that has had more in a day', async () => {
    const { collect } = play()
    expect(await collect(86_400_000, written('old', 1e9))).toEqual(['old 1000000000'])
    expect(await collect(15_000, written('new', 1e6))).toEqual(['old 1000000000', 'new 1000000'])
    expect(await collect(15_000, written('new', 9e6))).toEqual(['new 10000000', 'old 1000000000'])
    expect(await collect(15_000)).toEqual(['new 10000000', 'old 1000000000'])
  })
})
