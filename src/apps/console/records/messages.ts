// Browses, searches and follows the messages of a topic.
//
// A request works for a limited time, and its response has a cursor. So a search through a large topic is many short
// requests, the node keeps nothing between them, and it stops when the page stops asking.

import { EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import { unknownLines } from '../../../client/admin/unknown-offsets.ts'
import type { Link } from '../broker-link.ts'
import type { Query } from '../query.ts'
import type { Filter } from './partition-reader.ts'
import { Leaders, POSITIONS_LENGTH_MAX, type Position, positionsIn, positionsText } from './partitions.ts'
import type { Messages } from './responses.ts'
import { type Range, search } from './search.ts'
import { filterOf } from './shown.ts'

const MESSAGES_MAX = 100
/** A request searches this many partitions. The others begin as these end. */
const PARTITIONS_MAX = 64
/** The cursor of a tail names all its partitions. */
const TAIL_PARTITIONS_MAX = 256

/** This replaces the query's filter, and its choice of partitions. */
export interface Scope {
  readonly filter: Filter
  readonly partitions: readonly number[]
}

export async function messagesOf(link: Link, query: Query, scope?: Scope): Promise<Messages> {
  const start = query.choice('from', ['newest', 'oldest', 'offset', 'time'])
  const isBackwards = start === 'newest'
  const options = { ...optionsOf(query), ...(scope && { filter: scope.filter }), isBackwards }
  const { positions, firstUnbegun } = cursorOf(query)
  const timestamp = start === 'time' ? (query.count('time') ?? 0) : EARLIEST
  const { logs, problems } = await logsOf(link, query, timestamp, scope)
  const given = start === 'offset' ? (query.count('position') ?? 0) : 0
  const ranges = logs
    // Any other partition has been searched to its end.
    .filter(({ partition }) => positions.has(partition) || partition >= firstUnbegun)
    .map((log): Range => {
      const position = positions.get(log.partition)
      if (isBackwards) return { ...log, to: Math.min(log.to, position ?? log.to) }
      return { ...log, from: Math.max(log.from, position ?? given) }
    })
    .filter(({ from, to }) => from < to)
  const unbegun = ranges.splice(PARTITIONS_MAX)
  const { messages, left, searched, problems: unread } = await search(ranges, options)
  const next = [
    positionsText(left.map(({ partition, from, to }) => [partition, isBackwards ? to : from])),
    unbegun.length === 0 ? '' : `${unbegun[0]!.partition}-`,
  ].filter((part) => part !== '')
  return {
    messages,
    next: next.length === 0 ? null : next.join(),
    searched,
    covered: offsetsIn(ranges) - offsetsIn(left),
    remaining: offsetsIn([...left, ...unbegun]),
    leftOut: unbegun.length,
    problems: [...problems, ...unread],
  }
}

/**
 * Resolves to the newest messages since the cursor, and skips what a request cannot hold. A partition without a
 * position begins at its end.
 */
export async function tailOf(link: Link, query: Query): Promise<Messages> {
  const options = { ...optionsOf(query), isBackwards: true }
  const { positions } = cursorOf(query)
  const { logs, problems } = await logsOf(link, query, EARLIEST)
  const followed = logs.filter(({ partition }) => partition < TAIL_PARTITIONS_MAX || logs.length === 1)
  const ranges = followed
    .map((log) => ({ ...log, from: Math.max(log.from, positions.get(log.partition) ?? log.to) }))
    .filter(({ from, to }) => from < to)
  const { messages, left, searched, problems: unread } = await search(ranges, options)
  // An offline partition keeps its position.
  const ends = followed.map(({ partition, to }): Position => [partition, to])
  return {
    messages,
    next: positionsText([...new Map([...positions, ...ends])]),
    searched,
    covered: offsetsIn(ranges),
    remaining: offsetsIn(left),
    leftOut: logs.length - followed.length,
    problems: [...problems, ...unread],
  }
}

function optionsOf(query: Query) {
  return { filter: filterOf(query), limit: Math.max(1, query.part(MESSAGES_MAX).limit) }
}

/** A cursor is `partition:offset,…`, and may end with `partition-`, from which on no partition has begun. */
function cursorOf(query: Query): { positions: ReadonlyMap<number, number>; firstUnbegun: number } {
  const text = query.text('at', POSITIONS_LENGTH_MAX)
  const unbegun = /(?:^|,)(\d{1,10})-$/.exec(text)
  const positions = new Map(positionsIn(text.slice(0, unbegun?.index), 'at'))
  return { positions, firstUnbegun: text === '' ? 0 : Number(unbegun?.[1] ?? Number.POSITIVE_INFINITY) }
}

/**
 * Resolves to the offsets from `timestamp` to the end, of the query's partition or of all. `problems` names those that
 * are missing.
 */
async function logsOf(
  link: Link,
  query: Query,
  timestamp: number,
  scope?: Scope,
): Promise<{ logs: Range[]; problems: string[] }> {
  const leaders = await Leaders.of(link, query.required('topic'))
  const chosen = query.count('partition')
  const wanted = (scope?.partitions ?? (chosen === null ? leaders.partitions : [chosen])).map((partition) => ({
    topic: leaders.topic,
    partition,
    source: leaders.find(partition),
  }))
  const [begins, ends] = await Promise.all([timestamp, LATEST].map((each) => link.cluster.offsets(wanted, each)))
  const logs = wanted.flatMap(({ source }, row) => {
    const begin = begins![row]!
    const to = ends![row]!.offset
    if (source === null || begin.errorCode !== 0 || to < 0) return []
    // A time after the last record has no offset.
    return [{ ...source, registry: link.registry, from: begin.offset < 0 ? to : begin.offset, to }]
  })
  return { logs, problems: unknownLines([...ends!, ...begins!]) }
}

function offsetsIn(ranges: readonly Range[]): number {
  return ranges.reduce((sum, { from, to }) => sum + to - from, 0)
}
