// The pages of bench/results that the manual cites.
import { ResultPage } from './result-page.ts'

export const DEFAULTS = new ResultPage('row-23-everyday-kafka-default')
export const BOTH_FSYNC = new ResultPage('row-23-everyday-kafka-fsync')
export const BOTH_CACHE = new ResultPage('row-23-everyday-kafka-cache')
export const REPLICATED = new ResultPage('row-24-everyday-replicated-kafka-default')
export const IDLE = new ResultPage('row-17-idle-kafka-default')
export const NODE_CLIENTS = new ResultPage('node-clients')
export const ENGINE = new ResultPage('embedded')
export const SHARDS = new ResultPage('shards')
export const CONSUMERS = new ResultPage('row-06-consume-kafka-default')
export const KILL = new ResultPage('row-13-kill-kafka-default')
export const BARE = new ResultPage('row-23-everyday-bare-default')
export const COMPACTION = new ResultPage('row-25-compaction-kafka-default')
export const TRANSACTIONS = new ResultPage('row-26-transactions-kafka-default')
export const TABLES = new ResultPage('tables')
export const IDLE_CLUSTERS = new ResultPage('scale-idle')
export const MANY_PARTITIONS = new ResultPage('scale-partitions')
export const CORES = new ResultPage('cores')
export const SPREAD = new ResultPage('spread')

/** Only these pages of bench/results are committed. All are of one build and one machine, which the manual names. */
export const CITED_RESULTS = [
  DEFAULTS,
  BOTH_FSYNC,
  BOTH_CACHE,
  REPLICATED,
  IDLE,
  NODE_CLIENTS,
  SHARDS,
  BARE,
  COMPACTION,
  TRANSACTIONS,
  TABLES,
  CONSUMERS,
  ENGINE,
  KILL,
  CORES,
  SPREAD,
  IDLE_CLUSTERS,
  MANY_PARTITIONS,
]

/** These are the titles of measures in the results. */
export const THROUGHPUT = 'throughput, MB/s'
export const CPU_PER_GB = 'CPU with write-back, s/GB'
export const DEVICE_WRITES = 'device writes, B per B'
