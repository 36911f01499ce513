// Saves and restores the records of `_schemas`, which are all that a schema registry knows.

import { compressedBatch } from '../../base/compression/record-batches.ts'
import { Codec } from '../../base/model/codec.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { EARLIEST, LATEST } from '../../base/model/offset-marks.ts'
import { crc32c } from '../../base/native/stand-in/crc32c.ts'
import { topicsOf } from '../../client/admin/topics.ts'
import { type Client, RefusedError, throwIfError } from '../../client/client.ts'
import { batchOf, fetchOnce, produceBatch } from '../../client/records.ts'
import { TOPIC } from '../registry/schemas-topic.ts'
import type { StoredRecord } from '../registry/state/records.ts'
import { conflictBetween, missingRecords, versionCount } from '../registry/state/restoring.ts'
import { type Restoring, type Session, whenReady } from './session.ts'
import type { ClusterState, SavedSchemas } from './state.ts'
import { createEmpty } from './topics.ts'

const BATCH_CHARACTERS = 256 << 10
const FETCH = { maxBytes: 1 << 20, maxWaitMs: 10_000 }

/** It reads on where `known` ends. Resolves to null without the topic. */
export async function readSchemas(session: Session, known: SavedSchemas | null = null): Promise<SavedSchemas | null> {
  const { topicId, errorCode } = (await topicsOf(session.client, [TOPIC]))[0]!
  if (errorCode === ErrorCode.UnknownTopicOrPartition) return null
  const start = await offsetOf(session, EARLIEST)
  const end = await offsetOf(session, LATEST)
  const leader = await leaderOf(session)
  return readSchemasAt((send) => send(leader), { topicId, start, end }, known)
}

/** Reads a range of the topic at its leader. Resolves to `known` itself if nothing was appended since. */
export async function readSchemasAt(
  atLeader: <Response>(send: (leader: Client) => Promise<Response>) => Promise<Response>,
  { topicId, start, end }: { readonly topicId: string; readonly start: number; readonly end: number },
  known: SavedSchemas | null,
  charactersMax = Number.POSITIVE_INFINITY,
): Promise<SavedSchemas> {
  if (known?.topicId === topicId && known.endOffset === end) return known
  const from = known?.topicId === topicId && known.endOffset <= end ? known : { endOffset: start, records: [] }
  const latest = new Map<string, StoredRecord>(from.records.map((record) => [record.key, record]))
  const lengthOf = (record?: StoredRecord) => (record?.key.length ?? 0) + (record?.value?.length ?? 0)
  let characters = [...latest.values()].reduce((sum, record) => sum + lengthOf(record), 0)

  let { endOffset } = from
  while (endOffset < end) {
    const { records, nextOffset } = await atLeader((leader) => fetchOnce(leader, TOPIC, 0, endOffset, FETCH))
    if (nextOffset <= endOffset)
      throw new RefusedError(ErrorCode.OffsetNotAvailable, `${TOPIC} gives no records at offset ${endOffset}`)
    for (const record of records) {
      const key = `${Buffer.from(record.key ?? [])}`
      const stored = { key, value: record.value && `${Buffer.from(record.value)}` }
      characters += lengthOf(stored) - lengthOf(latest.get(key))
      latest.delete(key)
      latest.set(key, stored)
    }
    if (characters > charactersMax)
      throw new RefusedError(ErrorCode.MessageTooLarge, `${TOPIC} has more than ${charactersMax} characters`)
    endOffset = nextOffset
  }
  return { topicId, endOffset, records: [...latest.values()] }
}

export async function restoreSchemas(state: ClusterState, restoring: Restoring): Promise<void> {
  if (state.schemas === null) return
  const saved = state.schemas.records
  const present = await whenReady(() => readSchemas(restoring))
  const requireNoConflict = (found: SavedSchemas | null) => {
    const conflict = conflictBetween(saved, found?.records ?? [])
    if (conflict !== null) throw new Error(`${conflict}, so restored records would be read under the wrong schema`)
  }
  requireNoConflict(present)
  const missing = missingRecords(saved, present?.records ?? [])
  if (present === null)
    await createEmpty(
      state.topics.find(({ name }) => name === TOPIC)!,
      { 'cleanup.policy': 'compact', 'remote.storage.enable': 'false' },
      restoring,
    )
  if (!restoring.isDryRun) {
    for (const batch of batchesOf(missing))
      await whenReady(async () => produceBatch(await leaderOf(restoring), TOPIC, 0, batch))
    // A client may have registered a schema meanwhile.
    requireNoConflict(await whenReady(() => readSchemas(restoring)))
  }
  if (versionCount(missing) > 0) restoring.report.done.push(`restored schema versions: ${versionCount(missing)}`)
}

function* batchesOf(records: readonly StoredRecord[]): Generator<Uint8Array> {
  const lengthAt = (i: number) => records[i]!.key.length + (records[i]!.value?.length ?? 0)
  for (let from = 0, to = 1; from < records.length; from = to++) {
    for (let length = lengthAt(from); to < records.length && length + lengthAt(to) < BATCH_CHARACTERS; to++)
      length += lengthAt(to)
    yield compressedBatch(batchOf(records.slice(from, to)), Codec.Gzip, crc32c)
  }
}

async function offsetOf({ cluster }: Session, mark: number): Promise<number> {
  const { errorCode, offset } = (await cluster.offsets([{ topic: TOPIC, partition: 0 }], mark))[0]!
  throwIfError(errorCode, `${TOPIC} cannot be read`)
  return offset
}

async function leaderOf({ cluster }: Session) {
  const leader = (await cluster.connectToLeaders(TOPIC)).get(0)
  if (!leader) throw new RefusedError(ErrorCode.LeaderNotAvailable, `${TOPIC} has no leader`)
  return leader
}
