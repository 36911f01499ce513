// Browses the messages of a topic a page at a time: from an offset, a time or either end, optionally filtered by key.
//
// One request scans a limited number of bytes for a limited time. Its response has a cursor, so a search through a large topic is many
// short requests, and stops when the page is closed.
import type { FoundOffset } from '../client/admin/cluster.ts'
import { unknownLines } from '../client/admin/unknown-offsets.ts'
import { fetch } from '../client/apis.ts'
import { type Client, RefusedError, throwIfError } from '../client/client.ts'
import { fetchRequest } from '../client/record-requests.ts'
import { type FetchedRecord, recordsIn } from '../client/records.ts'
import { shownBytes } from '../client/shown-bytes.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { EARLIEST, LATEST } from '../model/offset-marks.ts'
import { BATCH_HEADER_BYTES, batchBaseOffset, batchBytes, batchLastOffset } from '../wire/record-batch.ts'
import type { Link } from './broker-link.ts'
import { BadRequest, type Query } from './query.ts'
import type { Message, Messages } from './responses.ts'
import { describeTopic } from './topics.ts'

const MESSAGES_MAX = 100
const PARTITIONS_MAX = 64
/** The number of partitions that are fetched at a time. Each may return a whole batch, however long. */
const AT_ONCE = 8
const SEARCHED_BYTES_MAX = 16 << 20
const SEARCHED_MS_MAX = 1000
const FETCHED_BYTES_MAX = 1 << 20
const FETCHED_BYTES_MIN = 64 << 10
/** A batch that decompresses to more is skipped. */
const BATCH_BYTES_MAX = 32 << 20
/** A backward search by key steps back this many records at a time. */
const STEP_BACK = 2000

/** The limits for a message in a list, and for a message on its own. */
const IN_LIST = { bytesMax: 400, headersMax: 8 }
const ALONE = { bytesMax: 128 << 10, headersMax: 200 }
type Size = typeof IN_LIST

/** The offsets of a partition that are still to be searched: from `from` up to, but not including, `to`. */
interface Range {
  readonly partition: number
  readonly leader: Client
  from: number
  to: number
  /** The matches that have not been returned yet, in search order. */
  readonly found: Message[]
}

interface Search {
  readonly topic: string
  readonly key: Buffer | null
  readonly limit: number
  readonly size: Size
  readonly endMs: number
  /** The limit for each partition. */
  readonly bytesMax: number
  searched: number
  readonly problems: string[]
}

export async function messagesOf(link: Link, query: Query): Promise<Messages> {
  const topic = query.required('topic')
  const start = query.choice('from', ['newest', 'oldest', 'offset', 'time'])
  await describeTopic(link.client, topic)
  const { ranges, leftOut, problems } = await rangesOf(link, topic, query, start)
  const key = query.text('key')
  const search: Search = {
    ...{ topic, size: IN_LIST, searched: 0, problems },
    key: key === '' ? null : Buffer.from(key),
    limit: Math.max(1, query.part(MESSAGES_MAX).limit),
    endMs: performance.now() + SEARCHED_MS_MAX,
    bytesMax: Math.max(FETCHED_BYTES_MIN, SEARCHED_BYTES_MAX / Math.max(1, ranges.length)),
  }
  const isBackwards = start === 'newest'
  const read = isBackwards ? readBack : readOn
  for (let at = 0; at < ranges.length; at += AT_ONCE) {
    await Promise.all(ranges.slice(at, at + AT_ONCE).map((range) => read(range, search)))
  }
  const messages = merged(ranges, isBackwards, search.limit)
  const left = ranges.map((range) => positionOf(range, isBackwards)).filter((position) => position !== null)
  const { searched } = search
  return { messages, next: left.length === 0 ? null : left.join(), searched, leftOut, problems }
}

/** Resolves to one message, with as much of it as a page can show. */
export async function messageOf({ client, cluster }: Link, query: Query): Promise<Message> {
  const topic = query.required('topic')
  await describeTopic(client, topic)
  const [partition, offset] = [query.count('partition') ?? 0, query.count('offset') ?? 0]
  const leader = (await cluster.connectToLeaders(topic))?.get(partition) ?? null
  if (leader === null)
    throw new RefusedError(ErrorCode.LeaderNotAvailable, `${topic}-${partition} has no reachable leader`)
  const range: Range = { partition, leader, from: offset, to: offset + 1, found: [] }
  const endMs = performance.now() + SEARCHED_MS_MAX
  const bytesMax = FETCHED_BYTES_MAX
  const search: Search = { topic, endMs, bytesMax, key: null, limit: 1, size: ALONE, searched: 0, problems: [] }
  await readOn(range, search)
  const [message] = range.found
  if (message !== undefined) return message
  throw new RefusedError(ErrorCode.OffsetOutOfRange, search.problems[0] ?? 'the message no longer exists')
}

async function rangesOf(
  { cluster }: Link,
  topic: string,
  query: Query,
  start: 'newest' | 'oldest' | 'offset' | 'time',
): Promise<{ ranges: Range[]; leftOut: number; problems: string[] }> {
  const leaders = await cluster.connectToLeaders(topic)
  if (leaders === null) throw new RefusedError(ErrorCode.UnknownTopicOrPartition, `there is no topic ${topic}`)
  const chosen = query.count('partition')
  if (chosen !== null && !leaders.has(chosen)) throw new BadRequest(`${topic} has no partition ${chosen}`)
  const wanted = [...leaders.keys()]
    .filter((partition) => (chosen ?? partition) === partition)
    .map((partition) => ({ topic, partition }))
  const timestamp = start === 'time' ? (query.count('time') ?? 0) : null
  const [begins, ends, timed] = await Promise.all([
    cluster.offsets(wanted, EARLIEST),
    cluster.offsets(wanted, LATEST),
    timestamp === null ? null : cluster.offsets(wanted, timestamp),
  ])
  const earlier = positionsOf(query.text('at'))
  const given = start === 'offset' ? (query.count('position') ?? 0) : 0
  const ranges: Range[] = []
  for (const [row, { partition }] of wanted.entries()) {
    const [begin, end] = [begins[row]!.offset, ends[row]!.offset]
    const leader = leaders.get(partition) ?? null
    if (leader === null || begin < 0 || end < 0 || timed?.[row]?.errorCode) continue
    const position = earlier?.get(partition)
    // A partition that is missing from the cursor has been searched to its end.
    if (earlier !== null && position === undefined) continue
    const isNewest = start === 'newest'
    const from = isNewest ? begin : Math.max(begin, position ?? firstOf(timed?.[row], end, given))
    const to = isNewest ? Math.min(end, position ?? end) : end
    if (from < to) ranges.push({ partition, leader, from, to, found: [] })
  }
  const problems = unknownLines([...ends, ...begins, ...(timed ?? [])])
  return { ranges: ranges.slice(0, PARTITIONS_MAX), leftOut: Math.max(0, ranges.length - PARTITIONS_MAX), problems }
}

/** A time after the last record yields the end offset. */
function firstOf(timed: FoundOffset | undefined, end: number, given: number): number {
  if (timed === undefined) return given
  return timed.offset < 0 ? end : timed.offset
}

/** Parses the cursor `partition:offset,…` of an earlier response. Returns null if there is none. */
function positionsOf(text: string): ReadonlyMap<number, number> | null {
  if (text === '') return null
  if (!/^\d{1,10}:\d{1,16}(,\d{1,10}:\d{1,16})*$/.test(text)) throw new BadRequest('at is not partition:offset,…')
  return new Map(text.split(',').map((each) => each.split(':').map(Number) as [number, number]))
}

async function readOn(range: Range, search: Search): Promise<void> {
  let bytes = 0
  while (range.from < range.to && range.found.length < search.limit) {
    if (bytes >= search.bytesMax || performance.now() > search.endMs) return
    bytes += await readOnce(range, search)
  }
}

/** Steps backwards through the range, and reads each step forwards. */
async function readBack(range: Range, search: Search): Promise<void> {
  const begin = range.from
  let step = search.key === null ? search.limit : STEP_BACK
  let bytes = 0
  while (range.to > begin && range.found.length < search.limit) {
    if (bytes >= search.bytesMax || performance.now() > search.endMs) break
    const part: Range = { ...range, from: Math.max(begin, range.to - step), found: [] }
    const first = part.from
    let partBytes = 0
    while (part.from < part.to && (partBytes < search.bytesMax || step === 1)) partBytes += await readOnce(part, search)
    bytes += partBytes
    if (part.from < part.to) {
      // The step has too many bytes, so it is retried with only its newest records.
      step = Math.max(1, step >> 3)
      bytes = 0
      continue
    }
    range.found.push(...part.found.reverse())
    range.to = first
  }
  range.from = begin
}

/** Resolves to the number of bytes fetched. */
async function readOnce(range: Range, search: Search): Promise<number> {
  const { topic, key, size, problems } = search
  const { partition, leader, from, to, found } = range
  const bounds = { maxBytes: FETCHED_BYTES_MAX, partitionMaxBytes: FETCHED_BYTES_MAX }
  const { bytes, response } = await leader.request(fetch, fetchRequest(topic, [[partition, from]], bounds))
  throwIfError(response.errorCode)
  const { errorCode, recordsOffset, recordsLength } = response.responses.at(0).partitions.at(0)
  throwIfError(errorCode, errorCode === ErrorCode.TopicAuthorizationFailed ? `this user may not read ${topic}` : null)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const end = recordsOffset + Math.max(0, recordsLength)
  let at = recordsOffset
  while (at + BATCH_HEADER_BYTES <= end && at + batchBytes(view, at) <= end && range.from < to) {
    const next = at + batchBytes(view, at)
    for (const record of recordsOf(bytes, at, next)) {
      if (record.offset < from || record.offset >= to) continue
      search.searched++
      const isWanted = key === null || (record.key !== null && Buffer.from(record.key).includes(key))
      if (isWanted) found.push(messageFrom(partition, record, size))
    }
    range.from = batchLastOffset(view, at) + 1
    at = next
  }
  // The fetch returned no batch: the records are gone, or not visible yet.
  if (at === recordsOffset) range.from = to
  return end - recordsOffset

  function recordsOf(bytes: Uint8Array, at: number, next: number): readonly FetchedRecord[] {
    try {
      return recordsIn(bytes, at, next, BATCH_BYTES_MAX).records
    } catch (error) {
      const offsets = `${batchBaseOffset(view, at)} to ${batchLastOffset(view, at)}`
      if (problems.length < 5) problems.push(`partition ${partition}, offsets ${offsets}: ${(error as Error).message}`)
      return []
    }
  }
}

function messageFrom(partition: number, record: FetchedRecord, { bytesMax, headersMax }: Size): Message {
  const { offset, timestampMs, key, value, headers } = record
  return {
    partition,
    offset,
    timestampMs: timestampMs < 0 ? null : timestampMs,
    key: shownBytes(key, bytesMax),
    value: shownBytes(value, bytesMax),
    headers: headers
      .slice(0, headersMax)
      .map((header) => ({ name: header.key.slice(0, bytesMax), value: shownBytes(header.value, bytesMax) })),
    headerCount: headers.length,
  }
}

/** Merges the matches by timestamp, keeping each partition's order. It removes them from `found`. */
function merged(ranges: readonly Range[], isBackwards: boolean, limit: number): Message[] {
  const sign = isBackwards ? -1 : 1
  const messages: Message[] = []
  while (messages.length < limit) {
    let first: Range | null = null
    for (const range of ranges) {
      if (range.found.length === 0) continue
      const isEarlier = first !== null && sign * (timeOf(range) - timeOf(first)) < 0
      if (first === null || isEarlier) first = range
    }
    if (first === null) break
    messages.push(first.found.shift()!)
  }
  return messages
}

function timeOf({ found }: Range): number {
  return found[0]!.timestampMs ?? -1
}

/** Returns the partition's part of the cursor, or null if the partition is finished. */
function positionOf({ partition, from, to, found }: Range, isBackwards: boolean): string | null {
  const [unseen] = found
  if (unseen !== undefined) return `${partition}:${isBackwards ? unseen.offset + 1 : unseen.offset}`
  if (from >= to) return null
  return `${partition}:${isBackwards ? to : from}`
}
