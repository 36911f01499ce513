// Produces a record, and replays chosen ones. Records are written one at a time with acks=all and never retried, so a failure can say
// exactly how far it came.
import { randomInt } from 'node:crypto'
import { isRequestFailure, RefusedError } from '../../client/client.ts'
import { ConnectionError } from '../../client/connection.ts'
import { partitionOfKey } from '../../client/partitioner.ts'
import { produceRecords, type RecordToProduce } from '../../client/records.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { Link } from '../broker-link.ts'
import { BadRequest, type Body } from '../query.ts'
import { readChosen, requireCommitted } from './chosen.ts'
import { encoded, requireSchemaIds } from './encoding.ts'
import type { StoredRecord } from './partition-reader.ts'
import { Leaders } from './partitions.ts'
import type { Replayed, Written } from './responses.ts'
import type { Source } from './stored-batches.ts'

export async function produce(link: Link, body: Body): Promise<{ value: Written; errors: [] }> {
  const text = body.textOrNull('value')
  const isTombstone = isSet(body, 'tombstone')
  if (isTombstone && text !== null) throw new BadRequest('a tombstone has no value')
  if (!isTombstone && text === null) throw new BadRequest('value is missing; for none, set tombstone to yes')
  const headers = body.list('headers').map((header) => ({ key: header.text('key'), value: bytesOf(header, 'value') }))
  const leaders = await Leaders.of(link, body.text('topic'))
  const key = await encoded(link, leaders.topic, 'key', body.textOrNull('key'))
  const value = await encoded(link, leaders.topic, 'value', text, body.textOrNull('message') ?? undefined)
  const count = leaders.partitions.length
  const partition = body.count('partition') ?? (key === null ? randomInt(count) : partitionOfKey(key, count))
  return { value: await write(leaders.require(partition), { key, value, headers }, ''), errors: [] }
}

/** The copies get the present time, because retention would delete them by their old one. */
export async function replay(link: Link, body: Body): Promise<{ value: Replayed; errors: [] }> {
  const topic = body.text('topic')
  const { records, rest } = await readChosen({ ...link, registry: undefined }, topic, body.text('records'))
  if (!isSet(body, 'uncommitted')) requireCommitted(records)
  const odd = records.find(({ headers }) => headers.some(({ keyBytes }) => keyBytes !== undefined))
  if (odd !== undefined) throw new BadRequest(`offset ${odd.offset} has a header whose name is not UTF-8`)
  const leaders = await Leaders.of(link, body.textOrNull('to') ?? topic)
  if (leaders.topic !== topic) await requireSchemaIds(link, leaders.topic, records)
  const count = leaders.partitions.length
  const partitionOf = ({ key, partition }: StoredRecord) =>
    key === null || leaders.topic === topic ? partition % count : partitionOfKey(key, count)
  const targets = records.map((record) => leaders.require(body.count('partition') ?? partitionOf(record)))
  const written: Written[] = []
  for (const [row, { key, value, headers, partition, offset }] of records.entries()) {
    const progress = row === 0 ? '' : `; the records before offset ${offset} of partition ${partition} were written`
    written.push(await write(targets[row]!, { key, value, headers }, progress))
  }
  return { value: { written, rest }, errors: [] }
}

async function write(
  { topic, partition, leader }: Source,
  record: RecordToProduce,
  progress: string,
): Promise<Written> {
  try {
    return { partition, offset: await produceRecords(leader, topic, partition, [record]) }
  } catch (error) {
    if (error instanceof RefusedError && error.code === ErrorCode.TopicAuthorizationFailed)
      throw new RefusedError(error.code, `this user may not write to ${topic}${progress}`)
    if (error instanceof ConnectionError) error.message += ', so the record may or may not have been written'
    if (isRequestFailure(error)) error.message += progress
    throw error
  }
}

function bytesOf(body: Body, name: string): Buffer | null {
  const text = body.textOrNull(name)
  return text === null ? null : Buffer.from(text)
}

function isSet(body: Body, name: string): boolean {
  const text = body.textOrNull(name) ?? 'no'
  if (text !== 'yes' && text !== 'no') throw new BadRequest(`${name} is not one of no, yes`)
  return text === 'yes'
}
