// Finds the partitions and the keys that take most of a topic's recent records.
//
// The log already holds every key, so it is sampled when somebody asks. Producers pay nothing, the leaders may be Apache Kafka's, and
// the broker's ACLs decide who sees the keys.
import { createHash } from 'node:crypto'
import { ErrorCode } from '../../model/error-codes.ts'
import { LATEST } from '../../model/offset-marks.ts'
import type { ShownBytes } from '../../model/shown-bytes.ts'
import { type Client, RefusedError } from '../client.ts'
import { fetchOnce } from '../records.ts'
import { shownBytes } from '../shown-bytes.ts'
import type { Cluster } from './cluster.ts'
import { unknownLines } from './unknown-offsets.ts'

/** The busiest partitions are sampled, each at places that are spread over its recent records. */
const PARTITIONS_MAX = 32
const PLACES = 256
const PLACES_MIN = 4
const RECORDS_PER_PLACE = 100
const FETCH_BYTES = 128 << 10
/** A key is hot if it has this multiple of the median key's share, and is neither rare in the sample nor small in the topic. */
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
  /** The records since the given time, and those of them whose keys were read. */
  readonly records: number
  readonly sampled: number
  readonly partitions: readonly { readonly partition: number; readonly share: number }[]
  /** It is null if the user may not read the topic. */
  readonly keys: readonly HotKey[] | null
  /** The findings as sentences. */
  readonly findings: readonly string[]
  /** Each line names something that could not be counted. */
  readonly problems: readonly string[]
}

interface Range {
  readonly partition: number
  readonly from: number
  readonly count: number
}

interface Tally {
  readonly key: ShownBytes
  count: number
}

/** Throws a `RefusedError`, also if the topic does not exist. */
export async function hotSpotsOf(cluster: Cluster, topic: string, sinceMs: number): Promise<HotSpots> {
  const leaders = await cluster.connectToLeaders(topic)
  if (leaders === null) throw new RefusedError(ErrorCode.UnknownTopicOrPartition, `there is no topic ${topic}`)
  const all = Array.from(leaders.keys(), (partition) => ({ topic, partition }))
  const starts = await cluster.offsets(all, sinceMs)
  const ends = await cluster.offsets(all, LATEST)
  const ranges = all
    .map(({ partition }, i) => ({ partition, from: starts[i]!.offset, count: ends[i]!.offset - starts[i]!.offset }))
    .filter(({ partition, from, count }) => from >= 0 && count > 0 && leaders.get(partition) !== null)
    .sort((a, b) => b.count - a.count)
  const records = ranges.reduce((sum, { count }) => sum + count, 0)
  const isHot = (share: number) => all.length > 1 && share >= Math.min(DOMINANT_SHARE, HOT_FACTOR / all.length)
  const partitions = ranges
    .map(({ partition, count }) => ({ partition, share: count / records }))
    .filter(({ share }) => isHot(share))
    .slice(0, NAMED_MAX)
  const problems = unknownLines([...starts, ...ends])
  if (ranges.length > PARTITIONS_MAX)
    problems.push(`keys were sampled only in the ${PARTITIONS_MAX} busiest partitions`)
  const samples: Sample[] = []
  try {
    for (const range of ranges.slice(0, PARTITIONS_MAX))
      samples.push(await sample(leaders.get(range.partition)!, topic, range, range.count / records))
  } catch (error) {
    if (!(error instanceof RefusedError) || error.code !== ErrorCode.TopicAuthorizationFailed) throw error
    problems.push(`keys are not shown: this user may not read ${topic}`)
    return {
      topic,
      records,
      sampled: 0,
      partitions,
      keys: null,
      findings: findingsOf(records, partitions, null),
      problems,
    }
  }
  const keys = hotKeysIn(samples)
  const sampled = samples.reduce((sum, { size }) => sum + size, 0)
  return { topic, records, sampled, partitions, keys, findings: findingsOf(records, partitions, keys), problems }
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
  leader: Client,
  topic: string,
  { partition, from, count }: Range,
  share: number,
): Promise<Sample> {
  const places = Math.min(Math.ceil(count / RECORDS_PER_PLACE), Math.max(PLACES_MIN, Math.round(PLACES * share)))
  const tallies = new Map<string, Tally>()
  let size = 0
  for (let place = 0; place < places; place++) {
    const [first, next] = [place, place + 1].map((each) => from + Math.floor((count * each) / places))
    const { records } = await fetchOnce(leader, topic, partition, first!, {
      maxBytes: FETCH_BYTES,
      partitionMaxBytes: FETCH_BYTES,
    })
    for (const { key } of records.slice(0, RECORDS_PER_PLACE).filter(({ offset }) => offset < next!)) {
      size++
      if (key === null) continue
      const hash = createHash('sha256').update(key).digest('base64')
      if (!tallies.has(hash)) tallies.set(hash, { key: shownBytes(key, KEY_BYTES_MAX)!, count: 0 })
      tallies.get(hash)!.count++
    }
  }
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

function findingsOf(records: number, partitions: HotSpots['partitions'], keys: HotSpots['keys']): string[] {
  if (records === 0) return ['no record was produced in this time']
  const percent = (share: number) => `${Math.round(100 * share)} %`
  const nameOf = (key: ShownBytes) => (key.text !== undefined ? JSON.stringify(key.text) : `0x${key.hex}`)
  return [
    ...partitions.map(({ partition, share }) => `partition ${partition} takes ${percent(share)} of the topic`),
    ...(partitions.length === 0 ? ['no partition is hot'] : []),
    ...(keys ?? []).map(
      ({ key, share, partition, shareOfPartition }) =>
        `key ${nameOf(key)} is ${percent(shareOfPartition)} of partition ${partition}, and ${percent(share)} of the topic`,
    ),
    ...(keys?.length === 0 ? ['no key is hot'] : []),
  ]
}
