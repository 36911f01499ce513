// Reads a node's traffic counters and latency histograms from the memory that its threads share. Any thread may do so.
import { COUNTER, TotalCounters } from './counters.ts'
import { HISTOGRAM, Histograms, sumOf } from './histograms.ts'

const PRODUCE = 0

export type NodeLoad = ReturnType<typeof nodeLoadOf>

interface Memory {
  readonly counters: SharedArrayBuffer
  readonly histograms: SharedArrayBuffer
  readonly shards: number
}

export function nodeLoadOf({ counters, histograms, shards }: Memory) {
  const totals = new TotalCounters(counters)
  const tables = Array.from({ length: shards }, (_, shard) => new Histograms(histograms, shard))
  return {
    startedAtMs: performance.timeOrigin,
    atMs: performance.now(),
    connections: totals.get(COUNTER.openConnections),
    writtenBytes: totals.get(COUNTER.appendedBytes),
    writtenRecords: totals.get(COUNTER.appendedRecords),
    readBytes: totals.get(COUNTER.fetchedMemoryBytes) + totals.get(COUNTER.fetchedFileBytes),
    produces: [...sumOf(tables, HISTOGRAM.request + PRODUCE).counts],
    syncs: [...sumOf(tables, HISTOGRAM.journalSync).counts],
  }
}
