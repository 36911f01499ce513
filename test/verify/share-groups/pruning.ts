// Workers acknowledge ten records a request, each in a range of its own. The coordinator snapshots and prunes every
// second.
import { join } from 'node:path'
import { EARLIEST, LATEST } from '../../../src/base/model/offset-marks.ts'
import { startCluster } from '../../kit/cluster.ts'
import { listOffset, waitFor } from '../lib/cluster-admin.ts'
import { readThreads, watched } from '../lib/thread-watch.ts'
import { megabytes, type Report } from '../lib/verify.ts'
import { Queue, STATE_TOPIC, shareSettings } from './queue.ts'

const SHARDS = 2
const STAGES = 5
const PARTITIONS = 4
/**
 * Compiled code grows too. One byte for each acknowledgement of the later stages would not show, but one object would.
 */
const GROWTH_BYTES_MAX = 4e6

export async function pruning(report: Report, count: number): Promise<void> {
  const probes = join(report.directory, 'probes')
  const cluster = await startCluster(report.directory, {
    ids: [1],
    settings: {
      ...shareSettings(1),
      'share.coordinator.state.topic.prune.interval.ms': 1000,
      'share.coordinator.cold.partition.snapshot.interval.ms': 1000,
    },
    launch: () => ({ shards: SHARDS, ...watched(probes) }),
  })
  const queue = await Queue.open(cluster, {
    replicas: Array(PARTITIONS).fill([1]),
    workers: 16,
    fetching: { maxRecords: 10, isExact: true },
  })
  const heaps: number[] = []
  for (let stage = 0; stage < STAGES; stage++) {
    await queue.produce(count / STAGES)
    await queue.untilSettled()
    const threads = await readThreads(cluster.processOf(1), probes, SHARDS, true)
    heaps.push(threads.reduce((sum, { heapBytes }) => sum + heapBytes, 0))
  }
  await queue.finish(report)
  report.check(
    heaps.at(-1)! - heaps[0]! <= GROWTH_BYTES_MAX,
    `the heaps after each fifth: ${heaps.map(megabytes).join(', ')}`,
  )
  await cluster.withClient(1, async (client) => {
    const offsetAt = async (mark: number) => (await listOffset(client, STATE_TOPIC, 0, mark)).offset
    await waitFor(
      'a log of one snapshot for each partition',
      async () => (await offsetAt(LATEST)) - (await offsetAt(EARLIEST)) <= PARTITIONS,
    )
    report.check(
      true,
      `the state's log is pruned to the offsets ${await offsetAt(EARLIEST)} to ${(await offsetAt(LATEST)) - 1}`,
    )
  })
}
