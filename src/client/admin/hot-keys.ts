// Finds the partitions and the keys that take most of a topic's recent records.
//
// The log already holds every key, so it is sampled when somebody asks. Producers pay nothing, the leaders may be
// Apache Kafka's, and the broker's ACLs decide who sees the keys.
import { createHash } from 'node:crypto'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { ShownBytes } from '../../base/model/shown-bytes.ts'
import { type Client, RefusedError } from '../client.ts'
import { fetchOnce } from '../records.ts'
import { unknownOf } from '../routing/brokers.ts'
import { shownBytes } from '../shown-bytes.ts'
import type { Cluster } from './cluster.ts'
import { type RecentRecords, recentRecords } from './recent-records.ts'

/** The busiest partitions are sampled, each at places that are spread over its recent records. */
const PARTITIONS_MAX = 32
const PLACES = 256
const PLACES_MIN = 4
const RECORDS_PER_PLACE = 100
/** A fetch waits only for records that come from the tier. */
const FETCH = { maxBytes: 128 << 10, maxWaitMs: 1000 }
/**
 * A key is hot if it has this multiple of the median key's share, and is neither rare in the sample nor small in the
 * topic.
 */
const HOT_FACTOR = 2
const SAMPLED_MIN = 30
const SHARE_MIN = 0.01
/** With this share a partition or a key is hot even among very few. */
const DOMINANT_SHARE = 0.7
const NAMED_MAX = 10
const KEY_BYTES_MAX = 200

export interface HotKey {
  readonly key: ShownBytes
  /** The key's share of the topic's records, from 0 to 1. */
  readonly share: number
  /** The partition that has most of its records, and its share of that. */
  readonly partition: number
  readonly shareOfPartition: number
}

export interface HotSpots {
  readonly topic: string
  /** The records of the given time, and those of them whose keys were read. */
  readonly records: number
  readonly sampled: number
  /** The number of partitions that could not be counted. All counts and shares are those of the others. */
  readonly uncounted: number
  readonly partitions: readonly { readonly partition: number; readonly share: number }[]
  /** It is null if the user may not read the topic. */
  readonly keys: readonly HotKey[] | null
  /** The findings as sentences. */
  readonly findings: readonly string[]
  /** Each line names something that could not be counted. */
  readonly problems: readonly string[]
}

interface Tally {
  readonly key: ShownBytes
  count: number
}

/** Throws a `RefusedError`, also if the topic does not exist. */
export async function hotSpotsOf(cluster: Cluster, topic: string, minutes: number, wallMs: number): Promise<HotSpots> {
  const leaders = await cluster.connectToLeaders(topic)
  const all = Array.from(leaders.keys(), (partition) => ({ topic, partition }))
  const { counted, problems } = await recentRecords(cluster, all, minutes, wallMs)
  const uncounted = all.length - counted.length
  const ranges = counted.filter(({ count }) => count > 0).sort((a, b) => b.count - a.count)
  const records = ranges.reduce((sum, { count }) => sum + count, 0)
  // A partition may be dominant only because another is missing.
  const hotShare = Math.min(uncounted === 0 ? DOMINANT_SHARE : 1, HOT_FACTOR / counted.length)
  const partitions = ranges
    .map(({ partition, count }) => ({ partition, share: count / records }))
    .filter(({ share }) => counted.length > 1 && share >= hotShare)
    .slice(0, NAMED_MAX)
  if (ranges.length > PARTITIONS_MAX)
    problems.push(`keys were sampled only in the ${PARTITIONS_MAX} busiest partitions`)
  const samples: Sample[] = []
  let isDenied = false
  for (const range of ranges.slice(0, PARTITIONS_MAX)) {
    try {
      samples.push(await sample(leaders.get(range.partition) ?? null, topic, range, range.count / records))
    } catch (error) {
      isDenied = error instanceof RefusedError && error.code === ErrorCode.TopicAuthorizationFailed
      if (isDenied) break
      problems.push(`the keys of partition ${range.partition} are unknown: ${unknownOf(error).unknown}`)
    }
  }
  if (isDenied) problems.push(`keys are not shown: this user may not read ${topic}`)
  const sampled = samples.reduce((sum, { size }) => sum + size, 0)
  const spots = { topic, records, sampled, uncounted, partitions, keys: isDenied ? null : hotKeysIn(samples), problems }
  return { ...spots, findings: findingsOf(spots, counted) }
}

interface Sample {
  readonly partition: number
  /** The partition's share of the topic. */
  readonly share: number
  /** Records without a key count too. */
  readonly size: number
  readonly tallies: ReadonlyMap<string, Tally>
}

async function sample(
  leader: Client | null,
  topic: string,
  { partition, keptFrom: from, end }: RecentRecords,
  share: number,
): Promise<Sample> {
  if (leader === null) throw new RefusedError(ErrorCode.LeaderNotAvailable, 'it has no leader')
  const count = end - from
  const places = Math.min(Math.ceil(count / RECORDS_PER_PLACE), Math.max(PLACES_MIN, Math.round(PLACES * share)))
  const tallies = new Map<string, Tally>()
  let size = 0
  for (let place = 0; place < places; place++) {
    const first = from + Math.floor((count * place) / places)
    const next = from + Math.floor((count * (place + 1)) / places)
    const { records } = await fetchOnce(leader, topic, partition, first, FETCH).catch((error) => {
      // Retention may have passed this place by now.
      if (error instanceof RefusedError && error.code === ErrorCode.OffsetOutOfRange) return { records: [] }
      throw error
    })
    for (const { key } of records.slice(0, RECORDS_PER_PLACE).filter(({ offset }) => offset < next)) {
      size++
      if (key === null) continue
      const hash = createHash('sha256').update(key).digest('base64')
      if (!tallies.has(hash)) tallies.set(hash, { key: shownBytes(key, KEY_BYTES_MAX)!, count: 0 })
      tallies.get(hash)!.count++
    }
  }
  if (size === 0) throw new RefusedError(ErrorCode.OffsetOutOfRange, 'none of its recent records can be read')
  return { partition, share, size, tallies }
}

function hotKeysIn(samples: readonly Sample[]): HotKey[] {
  const found = new Map<string, HotKey & { readonly count: number }>()
  // The samples begin with the busiest partition.
  for (const { partition, share, size, tallies } of samples) {
    for (const [hash, { key, count }] of tallies) {
      const known = found.get(hash) ?? { key, partition, shareOfPartition: count / size, share: 0, count: 0 }
      found.set(hash, { ...known, share: known.share + (share * count) / size, count: known.count + count })
    }
  }
  const all = [...found.values()].sort((a, b) => b.share - a.share)
  const threshold = Math.min(DOMINANT_SHARE, Math.max(SHARE_MIN, HOT_FACTOR * (all[all.length >> 1]?.share ?? 0)))
  return all
    .filter(({ share, count }) => share >= threshold && count >= SAMPLED_MIN)
    .slice(0, NAMED_MAX)
    .map(({ count: _, ...key }) => key)
}

function findingsOf(spots: Omit<HotSpots, 'findings'>, counted: readonly RecentRecords[]): string[] {
  const { records, sampled, uncounted, partitions, keys, problems } = spots
  if (counted.length === 0) return []
  const whole = uncounted === 0 ? 'the topic' : `the ${counted.length} partitions that were counted`
  const where = uncounted === 0 ? '' : ` in ${whole}`
  if (records === 0) {
    const isByTimestamp = counted.some((each) => each.isByTimestamp)
    return [`no record ${isByTimestamp ? 'has a timestamp' : 'was produced'} in this time${where}`]
  }
  const percent = (share: number) => `${Math.round(100 * share)} %`
  const nameOf = (key: ShownBytes) => (key.text !== undefined ? JSON.stringify(key.text) : `0x${key.hex}`)
  return [
    ...partitions.map(({ partition, share }) => `partition ${partition} takes ${percent(share)} of ${whole}`),
    ...(partitions.length === 0 ? [`no partition is hot${where}`] : []),
    ...(keys ?? []).map(
      ({ key, share, partition, shareOfPartition }) =>
        `key ${nameOf(key)} is ${percent(shareOfPartition)} of partition ${partition}, and ${percent(share)} of ${whole}`,
    ),
    ...(keys?.length === 0 && sampled > 0 ? [`no ${problems.length > 0 ? 'sampled key' : 'key'} is hot`] : []),
  ]
}
