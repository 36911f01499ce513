// Produces a record, and replays chosen ones. Records are sent one at a time, so a failure can say exactly how far it
// came.
import { randomInt } from 'node:crypto'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { placementOf } from '../../../client/admin/key-placement.ts'
import { Client, hasCode, isRequestFailure, RefusedError } from '../../../client/client.ts'
import type { EngineError } from '../../../client/log/errors.ts'
import type { RecordInput } from '../../../client/log/records.ts'
import { partitionOfKey } from '../../../client/partitioner.ts'
import type { TopicPartition } from '../../../client/partitions.ts'
import { secured } from '../../../client/routing/connect.ts'
import { RemoteLog } from '../../node-api/remote-log.ts'
import { CLIENT, type Link } from '../broker-link.ts'
import { BadRequest, type Body } from '../query.ts'
import { readChosen, requireCommitted } from './chosen.ts'
import { encoded, requireSchemaIds } from './encoding.ts'
import type { StoredRecord } from './partition-reader.ts'
import { Leaders } from './partitions.ts'
import type { Replayed, Written } from './responses.ts'

/** A write outlasts the failover of a leader. */
const SEND_TIMEOUT_MS = 15_000
/** A record may take a quarter of this. */
const MEMORY_BYTES = 384 << 20

export async function produce(link: Link, body: Body): Promise<{ value: Written; errors: [] }> {
  const text = body.textOrNull('value')
  const isTombstone = body.isSet('tombstone')
  if (isTombstone && text !== null) throw new BadRequest('a tombstone has no value')
  if (!isTombstone && text === null) throw new BadRequest('value is missing; for none, set tombstone to yes')
  const headers = body.list('headers').map((header) => ({ key: header.text('key'), value: bytesOf(header, 'value') }))
  const leaders = await Leaders.of(link, body.text('topic'))
  const key = await encoded(link, leaders.topic, 'key', body.textOrNull('key'))
  const value = await encoded(link, leaders.topic, 'value', text, body.textOrNull('message') ?? undefined)
  const count = leaders.partitions.length
  const place = await placementOf(link.client, leaders.topic)
  const partition = body.count('partition') ?? place(key, key === null ? randomInt(count) : partitionOfKey(key, count))
  const target = leaders.require(partition)
  return { value: await withLog(link, (log) => write(log, target, { key, value, headers }, '')), errors: [] }
}

/** The copies get the present time, because retention would delete them by their old one. */
export async function replay(link: Link, body: Body): Promise<{ value: Replayed; errors: [] }> {
  const topic = body.text('topic')
  const { records, rest } = await readChosen({ ...link, registry: undefined }, topic, body.text('records'))
  if (!body.isSet('uncommitted')) requireCommitted(records)
  const odd = records.find(({ headers }) => headers.some(({ keyBytes }) => keyBytes !== undefined))
  if (odd !== undefined) throw new BadRequest(`offset ${odd.offset} has a header whose name is not UTF-8`)
  const leaders = await Leaders.of(link, body.textOrNull('to') ?? topic)
  if (leaders.topic !== topic) await requireSchemaIds(link, leaders.topic, records)
  const count = leaders.partitions.length
  const place = await placementOf(link.client, leaders.topic)
  const partitionOf = ({ key, partition }: StoredRecord) =>
    place(key, key === null || leaders.topic === topic ? partition % count : partitionOfKey(key, count))
  const targets = records.map((record) => leaders.require(body.count('partition') ?? partitionOf(record)))
  const written: Written[] = []
  await withLog(link, async (log) => {
    for (const [row, { key, value, headers, partition, offset }] of records.entries()) {
      const progress = row === 0 ? '' : `; the records before offset ${offset} of partition ${partition} were written`
      written.push(await write(log, targets[row]!, { key, value, headers }, progress))
    }
  })
  return { value: { written, rest }, errors: [] }
}

/** The copy gets the present time. It goes to another partition if the topic demands that for its key. */
export async function writeOne(
  link: Link,
  origin: TopicPartition,
  { key, value, headers }: StoredRecord,
): Promise<Written> {
  const place = await placementOf(link.client, origin.topic)
  const target = { topic: origin.topic, partition: place(key, origin.partition) }
  return withLog(link, (log) => write(log, target, { key, value, headers }, ''))
}

/** The log has the identity of the request's user, so it ends with the request. */
function withLog<Result>({ client }: Link, use: (log: RemoteLog) => Promise<Result>): Promise<Result> {
  const log = new RemoteLog({
    bootstrap: [secured(client.address, client.security)],
    dial: Client.connect,
    clientId: CLIENT.clientId,
    memoryBytes: MEMORY_BYTES,
    sendTimeoutMs: SEND_TIMEOUT_MS,
    onNotice: () => undefined,
  })
  return use(log).finally(() => log.close())
}

async function write(
  log: RemoteLog,
  { topic, partition }: TopicPartition,
  record: RecordInput,
  progress: string,
): Promise<Written> {
  try {
    return await (await log.topic(topic)).send(record, { partition })
  } catch (error) {
    let cause = error as Error
    while (isRequestFailure(cause.cause)) cause = cause.cause
    if (!isRequestFailure(cause)) throw error
    // A user who may write to no topic gets no producer id.
    if (hasCode(cause, ErrorCode.TopicAuthorizationFailed, ErrorCode.ClusterAuthorizationFailed))
      throw new RefusedError(ErrorCode.TopicAuthorizationFailed, `this user may not write to ${topic}${progress}`)
    if ((error as EngineError).mayBeWritten) cause.message += ', so the record may or may not have been written'
    cause.message += progress
    throw cause
  }
}

function bytesOf(body: Body, name: string): Buffer | null {
  const text = body.textOrNull(name)
  return text === null ? null : Buffer.from(text)
}
