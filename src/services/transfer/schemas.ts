// Reads `_schemas`, the compacted topic in which a schema registry keeps all that it knows, and reduces it to the last
// record of each key. A tombstone is kept, with a null value. It runs on the thread that owns the connections.
//
// Callers read the topic again and again. So one may pass in its last result, and only the records that were appended
// since then are fetched.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { EARLIEST, LATEST } from '../../base/model/offset-marks.ts'
import { topicsOf } from '../../client/admin/topics.ts'
import { type Client, RefusedError, throwIfError } from '../../client/client.ts'
import { fetchOnce } from '../../client/records.ts'
import { TOPIC as SCHEMAS_TOPIC } from '../registry/schemas-topic.ts'
import type { StoredRecord } from '../registry/state/records.ts'
import type { SavedSchemas } from './saved.ts'
import type { ClusterSession } from './session.ts'

/** A registry needs one order of all its records, so it uses only this partition. */
export const SCHEMAS_PARTITION = 0

/**
 * The size is the default `max.partition.fetch.bytes` of Kafka's consumer. A fetch asks only for records that are known
 * to exist, so it waits only while the broker downloads evicted records. The limit for that was chosen, not measured.
 */
const FETCH_OPTIONS = { maxBytes: 1 << 20, maxWaitMs: 10_000 }

/** Calls `send` with a connection to the leader of `_schemas`. The caller decides how that leader is reached. */
type CallLeader = <Response>(send: (leader: Client) => Promise<Response>) => Promise<Response>

/** The id of `_schemas`, with the start offset and the end offset of its log. */
interface SchemasLog {
  readonly topicId: string
  readonly start: number
  readonly end: number
}

/** Resolves to null if the cluster has no `_schemas` topic. `known` is the result of an earlier call. */
export async function readSchemas(
  session: ClusterSession,
  known: SavedSchemas | null = null,
): Promise<SavedSchemas | null> {
  const [topic] = await topicsOf(session.client, [SCHEMAS_TOPIC])
  const { topicId, errorCode } = topic!
  if (errorCode === ErrorCode.UnknownTopicOrPartition) return null

  const start = await listOffset(session, EARLIEST)
  const end = await listOffset(session, LATEST)
  const leader = await connectToSchemasLeader(session)
  return readSchemasAt((send) => send(leader), { topicId, start, end }, known)
}

/**
 * Fetches the log up to its given end. If nothing was appended since `known`, it resolves to that very object, so a
 * caller can detect a change with `!==`.
 *
 * It rejects once the keys and values that it holds exceed `charactersMax`. That bounds the memory that the topic of
 * another cluster can take.
 */
export async function readSchemasAt(
  callLeader: CallLeader,
  { topicId, start, end }: SchemasLog,
  known: SavedSchemas | null,
  charactersMax = Number.POSITIVE_INFINITY,
): Promise<SavedSchemas> {
  // The known records are of no use if the topic was created again, or if its log no longer has the offset at which
  // they end. A source before Apache Kafka 2.8 has no topic ids, so there only the offsets can tell.
  const canContinue = known !== null && known.topicId === topicId && start <= known.endOffset && known.endOffset <= end
  if (canContinue && known.endOffset === end) return known

  const knownRecords = canContinue ? known.records : []
  const recordsByKey = new Map(knownRecords.map((record) => [record.key, record]))
  let characters = 0
  for (const record of recordsByKey.values()) characters += charactersOf(record)

  let fetchOffset = canContinue ? known.endOffset : start
  while (fetchOffset < end) {
    const { records, nextOffset } = await callLeader((leader) =>
      fetchOnce(leader, SCHEMAS_TOPIC, SCHEMAS_PARTITION, fetchOffset, FETCH_OPTIONS),
    )
    if (nextOffset <= fetchOffset) {
      throw new RefusedError(ErrorCode.OffsetNotAvailable, `${SCHEMAS_TOPIC} gives no records at offset ${fetchOffset}`)
    }

    for (const record of records) {
      const key = Buffer.from(record.key ?? []).toString()
      const value = record.value === null ? null : Buffer.from(record.value).toString()
      characters += putLast(recordsByKey, { key, value })
    }
    if (characters > charactersMax) {
      throw new RefusedError(ErrorCode.MessageTooLarge, `${SCHEMAS_TOPIC} has more than ${charactersMax} characters`)
    }
    fetchOffset = nextOffset
  }

  return { topicId, endOffset: fetchOffset, records: [...recordsByKey.values()] }
}

/** Replaces the earlier record of the same key, and returns by how many characters the map has grown. */
function putLast(recordsByKey: Map<string, StoredRecord>, record: StoredRecord): number {
  const replaced = recordsByKey.get(record.key)
  // A Map keeps a key at the place where it was first set. Deleting it first keeps the map in the order of the log.
  recordsByKey.delete(record.key)
  recordsByKey.set(record.key, record)

  const replacedCharacters = replaced === undefined ? 0 : charactersOf(replaced)
  return charactersOf(record) - replacedCharacters
}

export function charactersOf({ key, value }: StoredRecord): number {
  return key.length + (value?.length ?? 0)
}

export async function connectToSchemasLeader({ cluster }: ClusterSession): Promise<Client> {
  const leaders = await cluster.connectToLeaders(SCHEMAS_TOPIC)
  const leader = leaders.get(SCHEMAS_PARTITION)
  if (!leader) throw new RefusedError(ErrorCode.LeaderNotAvailable, `${SCHEMAS_TOPIC} has no leader`)
  return leader
}

/** `timestamp` is one of the special values of ListOffsets. */
async function listOffset({ cluster }: ClusterSession, timestamp: number): Promise<number> {
  const [result] = await cluster.offsets([{ topic: SCHEMAS_TOPIC, partition: SCHEMAS_PARTITION }], timestamp)
  const { errorCode, offset } = result!
  throwIfError(errorCode, `${SCHEMAS_TOPIC} cannot be read`)
  return offset
}
