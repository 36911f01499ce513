// The tables of docs/performance.md and of two READMEs, from the results of `npm run bench:manual`.
import {
  BARE,
  BOTH_CACHE,
  BOTH_FSYNC,
  CITED_RESULTS,
  COMPACTION,
  CONSUMERS,
  CORES,
  CPU_PER_GB,
  DEFAULTS,
  DEVICE_WRITES,
  ENGINE,
  IDLE,
  IDLE_CLUSTERS,
  KILL,
  MANY_PARTITIONS,
  NODE_CLIENTS,
  REPLICATED,
  SHARDS,
  SPREAD,
  TABLES,
  THROUGHPUT,
  TRANSACTIONS,
} from './cited-results.ts'
import { type Row, table } from './markdown.ts'
import { commonFact, type ResultPage } from './result-page.ts'
import { largeClusterTable, largeHostTable } from './sizing.ts'

/** This pairs the manual's title of a measure, or of a load, with the one in a result. */
type Titles = Readonly<Record<string, string>>

const SUSTAINED = 'sustained, until everything is written back, MB/s'

const BYTE_MEASURES: Titles = {
  'MB/s': THROUGHPUT,
  'sustained, MB/s': SUSTAINED,
  'CPU-s/GB': CPU_PER_GB,
  'p99, ms': 'p99, ms',
  'longest wait, ms': 'maximum, ms',
}

const LATENCY_MEASURES: Titles = {
  'median, ms': 'p50, ms',
  'p99, ms': 'p99, ms',
  'CPU, cores': 'CPU with write-back, cores',
}
const COMPACTION_MEASURES: Titles = { 'CPU-s': 'CPU with write-back, s', 'duration, s': 'duration, s' }
const TRANSACTION_MEASURES: Titles = {
  'transactions/s': 'transactions, /s',
  'CPU-µs per transaction': 'CPU with write-back, µs per transaction',
  'median, ms': 'p50, ms',
  'p99, ms': 'p99, ms',
}

/** The keys are the variants of the rows in bench/rows. */
const LOADS = {
  java: { title: "Java's defaults: 16 KB batches, 12 partitions", measures: BYTE_MEASURES },
  wide: { title: '2 KB batches, 600 partitions', measures: BYTE_MEASURES },
  large: { title: '128 KB batches, 6 partitions', measures: BYTE_MEASURES },
  single: {
    title: '100 producers, one record of 200 B in each request',
    measures: {
      'requests/s': 'requests, /s',
      'CPU-µs per request': 'CPU with write-back, µs per request',
      'p99, ms': 'p99, ms',
    },
  },
  light: {
    title: '1,000 records a second, one in each request',
    measures: LATENCY_MEASURES,
  },
  steady: { title: '32 MB/s in 16 KB batches, to consumers', measures: LATENCY_MEASURES },
  none: { title: 'Uncompressed', measures: COMPACTION_MEASURES },
  lz4: { title: 'With lz4', measures: COMPACTION_MEASURES },
  zstd: { title: 'With zstd', measures: COMPACTION_MEASURES },
  '1 producer': { title: 'One producer', measures: TRANSACTION_MEASURES },
  '16 producers': { title: '16 producers', measures: TRANSACTION_MEASURES },
  'catch-up': { title: '1 KB records from the page cache', measures: { 'MB/s': THROUGHPUT, 'CPU-s/GB': CPU_PER_GB } },
  '128 KB batches': {
    title: 'A start after `kill -9`',
    measures: {
      'written before, GB': 'written before, GB',
      'until a record is acknowledged, s': 'first record acknowledged, s',
    },
  },
  idle: {
    title: 'An empty broker',
    measures: {
      'first start, s': 'first start, s',
      'memory, MB': 'resident, MB',
      'CPU, % of a core': 'CPU of the brokers alone, % of a core',
    },
  },
}

export function performanceTables(): Record<string, string> {
  return {
    machine: machineTable(),
    'both fsync': comparison(BOTH_FSYNC, ['java', 'wide']),
    'both cache': comparison(BOTH_CACHE, ['java', 'large']),
    defaults: comparison(DEFAULTS, ['java', 'wide', 'large', 'single']),
    latency: comparison(DEFAULTS, ['light']),
    replicated: comparison(REPLICATED, ['java']),
    idle: comparison(IDLE, ['idle']),
    consumers: comparison(CONSUMERS, ['catch-up']),
    kill: comparison(KILL, ['128 KB batches']),
    disk: diskTable(),
    compaction: comparison(COMPACTION, ['none', 'lz4', 'zstd']),
    transactions: comparison(TRANSACTIONS, ['1 producer', '16 producers']),
    'node clients': nodeClientsTable(),
    engine: engineTable(),
    'table puts': tablePutsTable(),
    'table loading': tableLoadingTable(),
    cores: coresTable(),
    'busy starts': busyStartsTable(),
    spread: spreadTable(),
    shards: shardsTable(),
    'large host': largeHostTable({ java: LOADS.java.title, wide: LOADS.wide.title }),
    'idle clusters': idleClustersTable(),
    'many partitions': manyPartitionsTable(),
    'large cluster': largeClusterTable(),
  }
}

export function benchTables(): Record<string, string> {
  return { 'bare program': comparison(BARE, ['java', 'wide', 'large', 'single', 'light', 'steady'], 'bare program') }
}

/** Kafka's default leaves records in the page cache, so the rates are the sustained ones. All are of one run. */
export function readmeTables(): Record<string, string> {
  const rows = (['java', 'wide', 'large'] as const).map((variant) => {
    const rateOf = (side: string) => `${DEFAULTS.section(variant).median(SUSTAINED, side)} MB/s`
    return [LOADS[variant].title, rateOf('millrace'), rateOf('Apache Kafka')]
  })
  return { headlines: table(['Load', 'millrace', 'Apache Kafka'], rows) }
}

function machineTable(): string {
  const kafka = /Apache Kafka [\d.]+/.exec(DEFAULTS.fact('Apache Kafka'))![0]
  const factOf = (key: string) => commonFact(CITED_RESULTS, key)
  const commit = factOf('commit')
  if (!/^[\da-f]+$/.test(commit)) throw new Error(`the results are of ${commit}: commit, and measure again`)

  const build = `\`${commit}\` on Node ${factOf('node')}`
  const machine = `${factOf('cpu')}, ${factOf('memoryGb')} GB of memory, ${factOf('kernel')}`
  return table(['Build', 'Peer', 'Machine'], [[build, kafka, machine]])
}

function coresTable(): string {
  const hosts: Titles = Object.fromEntries([2, 16, 64].map((cores) => [`${cores} cores`, `${cores}`]))
  const columns: Titles = {
    'Memory, MB': 'resident, MB',
    'Disk, MB': 'disk, MB',
    'First start, CPU-s': 'first start, CPU-s',
    'Second start, CPU-s': 'second start, CPU-s',
  }
  return excerpt(CORES, 'Node reports', hosts, columns)
}

function busyStartsTable(): string {
  const nodes: Titles = Object.fromEntries([8, 16, 32].map((count) => [`${count} shards`, `${count} shards`]))
  const columns: Titles = {
    'After a stop, CPU-s': 'after a stop, CPU-s',
    'After a kill, CPU-s': 'after a kill, CPU-s',
    'After a kill, MB read': 'after a kill, MB read',
  }
  return excerpt(CORES, 'A start with', nodes, columns)
}

function spreadTable(): string {
  const loads: Titles = {
    'One record of 200 B in each request': '`single`',
    '16 KB batches, a partition for each connection': '`own`',
    '32 batches of 2 KB in each request': '`keyed`',
    'Batches with gzip': '`gzip`',
    'A queue': '`queue`',
    'Three nodes with four shards each': '`cluster`',
  }
  const columns: Titles = {
    'Rate that the busiest thread allows': 'speed-up that the busiest thread allows',
    'CPU for a record': 'CPU, × one shard',
  }
  return excerpt(SPREAD, 'Eight shards, as a multiple of one', loads, columns)
}

function comparison(page: ResultPage, variants: readonly (keyof typeof LOADS)[], peer = 'Apache Kafka'): string {
  const rows = variants.flatMap((variant) => {
    const { title, measures } = LOADS[variant]
    const section = page.section(variant)
    return Object.entries(measures).map(([shown, measured], index) => [
      index === 0 ? title : '',
      shown,
      section.median(measured, 'millrace'),
      section.median(measured, peer),
    ])
  })
  return tableWithLink(page, ['Load', 'Measure', 'millrace', peer.replace('Apache ', '')], rows)
}

function diskTable(): string {
  const columns: Titles = {
    'Bytes written for each byte': DEVICE_WRITES,
    'millrace, MB/s': THROUGHPUT,
    'Bare loop, appending': 'bare loop, once, appended, MB/s',
    'Bare loop, preallocated': 'bare loop, once, preallocated, MB/s',
    'Bare loop, writing twice': 'bare loop, twice, MB/s',
  }
  const rows = (['java', 'wide', 'large'] as const).map((variant) => [
    LOADS[variant].title,
    ...Object.values(columns).map((measure) => DEFAULTS.section(variant).median(measure, 'millrace')),
  ])
  return tableWithLink(DEFAULTS, ['Load', ...Object.keys(columns)], rows)
}

function nodeClientsTable(): string {
  const peers = ['kafkajs', '@platformatic/kafka', '@confluentinc/kafka-javascript']
  const clients: Titles = {
    '`millrace/client`': 'millrace',
    ...Object.fromEntries(peers.map((name) => [`${name} ${NODE_CLIENTS.fact(name)}`, name])),
  }
  const loads: Titles = {
    'Produce 100 B, records/s': 'produce 100 B, records/s',
    'Produce 1 KB, records/s': 'produce 1 KB, records/s',
    'Consume 100 B in a group, records/s': 'consume 100 B, records/s',
    'Consume 1 KB in a group, records/s': 'consume 1 KB, records/s',
    'A lone send, median, ms': 'lone send, p50 ms',
    'A lone send, p99, ms': 'lone send, p99 ms',
    'Producer to consumer, median, ms': 'until consumed, p50 ms',
    'Producer to consumer, p99, ms': 'until consumed, p99 ms',
  }
  return excerpt(NODE_CLIENTS, 'Load', loads, clients)
}

function engineTable(): string {
  const stores: Titles = {
    millrace: 'millrace',
    lmdb: 'lmdb',
    'SQLite (better-sqlite3)': 'better-sqlite3',
    "pino's file": 'pino',
  }
  const columns: Titles = {
    'Without fsync, million records/s': 'not durable, M/s',
    'With fsync, records/s': 'durable, 64 in flight, /s',
  }
  return excerpt(ENGINE, 'Store', stores, columns)
}

function tablePutsTable(): string {
  const stores: Titles = {
    millrace: 'millrace',
    [`NATS ${TABLES.fact('nats-server')}`]: 'NATS',
    [`Valkey ${TABLES.fact('valkey-server')}`]: 'Valkey',
  }
  const rows = ['one process, one partition', 'four processes, twelve partitions'].map((load) => {
    const section = TABLES.section(load)
    const rates = Object.values(stores).map((store) => section.median(store, 'puts/s'))
    return [load, ...rates, section.median('millrace', 'refused, %')]
  })
  return tableWithLink(TABLES, ['Puts/s from', ...Object.keys(stores), "millrace's refused batches, %"], rows)
}

function tableLoadingTable(): string {
  const rows: Titles = { 'Without ids': 'without ids', 'Each with an id in its window': 'with ids' }
  const columns: Titles = {
    "The client's CPU-s": 'CPU-s of the client',
    'Bytes for a row beside its key, value and id': 'B for a row beside its key, value and id',
  }
  return excerpt(TABLES, 'Loading a million rows', rows, columns)
}

function shardsTable(): string {
  const brokers: Titles = { '1 shard': '1', '8 shards': '8', '8 shards, forced to spread': '8 forced' }
  const columns: Titles = { 'MB/s': 'MB/s', 'CPU-s/GB': 'CPU, s/GB', 'Memory, MB': 'resident, MB' }
  return excerpt(SHARDS, "Java's defaults", brokers, columns)
}

function idleClustersTable(): string {
  const clusters: Titles = Object.fromEntries([4, 12, 24].map((n) => [`${n} brokers`, `millrace, ${n} brokers`]))
  const columns: Titles = {
    'CPU, cores': 'CPU, cores',
    'The median broker, % of a core': 'the median broker, % of a core',
    'The active controller, % of a core': 'the busiest, % of a core',
    'Fetches/s': 'fetches/s',
    'Memory of a broker, MB': 'a broker, MB',
  }
  return excerpt(IDLE_CLUSTERS, 'Cluster', clusters, columns)
}

function manyPartitionsTable(): string {
  const steps: Titles = {
    'Creating the topics': 'creation',
    'Metadata for all topics': 'Metadata for all topics',
    'A failover': 'failover',
    'The return of that node': 'return of the node',
  }
  const figureOf = (measure: string) => MANY_PARTITIONS.median(measure, 'millrace')
  const rows = Object.entries(steps).map(([shown, step]) => [
    shown,
    figureOf(`${step}, CPU-s`),
    figureOf(`${step}, longest stall of a shard, ms`),
    step === 'creation' || step === 'return of the node' ? figureOf(`memory after the ${step}, MB`) : '',
  ])
  const header = ['Step', 'CPU-s of all nodes', 'Longest stall of a shard, ms of CPU', 'Largest node afterwards, MB']
  return tableWithLink(MANY_PARTITIONS, header, rows)
}

/** Returns some rows and columns of a page's table, under the manual's titles. */
function excerpt(page: ResultPage, corner: string, rows: Titles, columns: Titles): string {
  const cells = Object.entries(rows).map(([shown, measured]) => [
    shown,
    ...Object.values(columns).map((column) => page.median(measured, column)),
  ])
  return tableWithLink(page, [corner, ...Object.keys(columns)], cells)
}

function tableWithLink(page: ResultPage, header: Row, rows: readonly Row[]): string {
  return table(
    [...header, 'Ranges'],
    rows.map((row, index) => [...row, index === 0 ? page.link : '']),
  )
}
