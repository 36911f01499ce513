// Finds out whether a topic has keys, by a bounded look at several places of every partition.
import { listOf } from '../../../base/config/config-value.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { optionalConfigsOf } from '../../../client/admin/configs.ts'
import { type Client, RefusedError, throwIfError } from '../../../client/client.ts'
import { nameOf } from '../../../client/partitions.ts'
import { fetchOnce } from '../../../client/records.ts'
import { sampleKeys } from './key-sample.ts'

/** The partitions with records share these fetches and bytes, but each gets at least one fetch and one batch. */
const FETCHES_MAX = 256
const BYTES_MAX = 64 << 20
const PLACES_PER_PARTITION_MAX = 16
const FETCH_BYTES_MAX = 1 << 20
/** A fetch waits only for records that come from the tier. */
const WAIT_MS = 1000

export async function hasKeys(cluster: Cluster, broker: Client, topic: string): Promise<boolean> {
  if ((await sampleKeys(cluster, topic, null)).keyCount > 0) return true

  const leaders = await cluster.connectToLeaders(topic)
  const partitions = [...leaders.keys()].map((partition) => ({ topic, partition }))
  const starts = await cluster.offsets(partitions, EARLIEST)
  const ends = await cluster.offsets(partitions, LATEST)
  for (const each of [...starts, ...ends]) throwIfError(each.errorCode, `${nameOf(each)} cannot be sampled`)
  const filled = partitions
    .map(({ partition }, i) => ({ partition, start: starts[i]!.offset, end: ends[i]!.offset }))
    .filter(({ start, end }) => start < end)
  if (filled.length === 0) return false
  if (await isCompacted(broker, topic)) return true

  const placeCount = Math.min(PLACES_PER_PARTITION_MAX, Math.ceil(FETCHES_MAX / filled.length))
  const maxBytes = Math.min(FETCH_BYTES_MAX, Math.ceil(BYTES_MAX / filled.length / placeCount))
  for (const { partition, start, end } of filled) {
    const leader = leaders.get(partition)
    if (!leader) throw new RefusedError(ErrorCode.LeaderNotAvailable, `${topic}-${partition} has no leader`)
    // A fetch may reach past the next place, so a small partition is read whole.
    for (let place = 1, offset = start; place <= placeCount && offset < end; place++) {
      const fetched = await fetchOnce(leader, topic, partition, offset, { maxBytes, maxWaitMs: WAIT_MS })
      if (fetched.records.some(({ key }) => key !== null)) return true
      offset = Math.max(fetched.nextOffset, start + Math.floor(((end - start) * place) / placeCount))
    }
  }
  return false
}

async function isCompacted(broker: Client, topic: string): Promise<boolean> {
  const [result] = await optionalConfigsOf(broker, [{ topic }], ['cleanup.policy'])
  return listOf(result?.configs.find(({ name }) => name === 'cleanup.policy')?.value ?? '').includes('compact')
}
