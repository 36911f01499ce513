// Reads whole records that a request names by partition and offset: to show one, to export them or to replay them.

import { TextWriter } from '../../../base/lib/text-writer.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { RefusedError } from '../../../client/client.ts'
import { RecordPlacer } from '../../../client/placed-record.ts'
import { jsonLinesOf } from '../../../client/record-to-json.ts'
import type { Link } from '../broker-link.ts'
import { BadRequest, type Query } from '../query.ts'
import { CSV_HEAD, csvLine } from './csv.ts'
import { PartitionReader, type StoredRecord } from './partition-reader.ts'
import { Leaders, POSITIONS_LENGTH_MAX, type Position, positionsIn, positionsText } from './partitions.ts'
import type { Exported, Message, Portion } from './responses.ts'
import { messageFrom } from './shown.ts'

const RECORDS_MAX = 100
/** A request takes no further record when it has read this much. */
const BYTES_MAX = 4 << 20
const ALONE = { bytesMax: 128 << 10, headersMax: 200 }
const STATES = {
  aborted: 'an aborted transaction',
  open: 'an open transaction',
  unknown: 'a transaction of unknown outcome',
}

interface Chosen extends Portion {
  readonly records: readonly StoredRecord[]
}

/** Resolves to one message, with as much of it as a page can show. */
export async function messageOf(link: Link, query: Query): Promise<Message> {
  const position = `${query.count('partition') ?? 0}:${query.count('offset') ?? 0}`
  const { records } = await readChosen(link, query.required('topic'), position)
  return messageFrom(records[0]!, ALONE)
}

export async function exportOf(link: Link, query: Query): Promise<Exported> {
  const topic = query.required('topic')
  const format = query.choice('format', ['json', 'csv'])
  const head = query.choice('head', ['yes', 'no']) === 'yes' ? CSV_HEAD : ''
  const { records, rest } = await readChosen(link, topic, query.text('records', POSITIONS_LENGTH_MAX))
  if (format === 'csv') return { text: head + records.map((record) => csvLine(topic, record)).join(''), rest }
  if (query.choice('uncommitted', ['no', 'yes']) === 'no') requireCommitted(records)
  const writer = new TextWriter()
  const placer = new RecordPlacer()
  for (const record of records)
    jsonLinesOf(topic, record.partition)(writer, placer.place(record, record.key, record.value))
  return { text: writer.take().toString(), rest }
}

/** A copy has no mark of its transaction, so consumers would take it for committed. */
export function requireCommitted(records: readonly StoredRecord[]): void {
  for (const { partition, offset, transaction } of records) {
    if (transaction === null) continue
    const reason = `offset ${offset} of partition ${partition} is in ${STATES[transaction]}`
    throw new BadRequest(`${reason}: leave it out, or set uncommitted to yes`)
  }
}

/** Resolves to at least one of the records that `text` lists, by partition and offset. Rejects if one is missing. */
export async function readChosen(link: Link, topic: string, text: string): Promise<Chosen> {
  const positions = positionsIn([...new Set(text.split(','))].join(), 'records')
  if (positions.length === 0) throw new BadRequest('records is missing')
  if (positions.length > RECORDS_MAX) throw new BadRequest(`records names more than ${RECORDS_MAX}`)
  positions.sort((a, b) => a[0] - b[0] || a[1] - b[1])
  const leaders = await Leaders.of(link, topic)
  const records: StoredRecord[] = []
  let bytes = 0
  while (positions.length > 0 && bytes < BYTES_MAX) {
    const [partition, from] = positions[0]!
    const [, last] = positions.findLast(([each]) => each === partition)!
    const isNext = (offset: number) => positions[0]?.[0] === partition && positions[0][1] === offset
    const reader = new PartitionReader({ ...leaders.require(partition), registry: link.registry }, null)
    await reader.read(from, last + 1, (record) => {
      if (!isNext(record.offset)) return true
      records.push(record)
      positions.shift()
      bytes += bytesOf(record)
      return bytes < BYTES_MAX
    })
    if (isNext(from)) throw missing(positions[0]!, reader.problems[0])
  }
  return { records, rest: positions.length === 0 ? null : positionsText(positions) }
}

function missing([partition, offset]: Position, problem: string | undefined): RefusedError {
  const reason = problem ?? `offset ${offset} of partition ${partition} has no message, or it no longer exists`
  return new RefusedError(ErrorCode.OffsetOutOfRange, reason)
}

function bytesOf({ key, value, headers, decoded }: StoredRecord): number {
  /** A header takes about this much memory besides its bytes. */
  const headerBytes = 100
  const ofHeaders = headers.reduce((sum, each) => sum + headerBytes + each.key.length + (each.value?.length ?? 0), 0)
  const ofJson = [decoded?.key, decoded?.value].reduce(
    (sum, each) => sum + (each && 'value' in each ? each.value.length : 0),
    0,
  )
  return (key?.length ?? 0) + (value?.length ?? 0) + ofHeaders + ofJson
}
