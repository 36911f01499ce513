// Reads the node's counters and histograms from the memory that its threads share, without any request.
import type { ConsoleNode } from '../broker/http/console-node.ts'
import { COUNTER, TotalCounters } from '../observe/counters.ts'
import { bucketEndMicros, HISTOGRAM, Histograms, sumOf } from '../observe/histograms.ts'
import type { Load } from './responses.ts'

const PRODUCE = 0

export function loadOf({ counters, histograms, shards }: ConsoleNode): Load {
  const totals = new TotalCounters(counters)
  const tables = Array.from({ length: shards }, (_, shard) => new Histograms(histograms, shard))
  const produces = [...sumOf(tables, HISTOGRAM.request + PRODUCE).counts]
  return {
    atMs: performance.now(),
    connections: totals.get(COUNTER.openConnections),
    writtenBytes: totals.get(COUNTER.appendedBytes),
    writtenRecords: totals.get(COUNTER.appendedRecords),
    readBytes: totals.get(COUNTER.fetchedMemoryBytes) + totals.get(COUNTER.fetchedFileBytes),
    produces,
    syncs: [...sumOf(tables, HISTOGRAM.journalSync).counts],
    bucketEndsMs: produces.map((_, bucket) => {
      const micros = bucketEndMicros(bucket)
      return Number.isFinite(micros) ? micros / 1000 : null
    }),
  }
}
