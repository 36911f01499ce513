// Restores a schema registry, by producing the saved records that its topic `_schemas` lacks. This is the first step of
// restore-state.ts, and runs in the `millrace` command. The records go straight to the topic, so no registry needs to
// run, and every schema keeps its id.
//
// Invariant: the restore goes on only if no id and no version of a subject means another schema in this cluster than in
// the saved state. A record has its schema's id in its bytes, so consumers would otherwise decode it wrongly.
// services/registry/state/restoring.ts decides what conflicts, and what is missing.

import { compressedBatch } from '../../../../base/compression/record-batches.ts'
import { crc32c } from '../../../../base/lib/crc32c.ts'
import { Codec } from '../../../../base/model/codec.ts'
import { batchOf, produceBatch } from '../../../../client/records.ts'
import { TOPIC as SCHEMAS_TOPIC } from '../../../../services/registry/schemas-topic.ts'
import type { StoredRecord } from '../../../../services/registry/state/records.ts'
import { conflictBetween, missingRecords, versionCount } from '../../../../services/registry/state/restoring.ts'
import type { SavedSchemas } from '../../../../services/transfer/saved.ts'
import {
  charactersOf,
  connectToSchemasLeader,
  readSchemas,
  SCHEMAS_PARTITION,
} from '../../../../services/transfer/schemas.ts'
import { type RestoreContext, retryUntilReady } from '../../../../services/transfer/session.ts'
import type { ClusterState } from './state.ts'
import { createIfMissing } from './topics.ts'

/**
 * A batch of several records has fewer characters than this. A character takes at most three bytes in UTF-8, so its
 * keys and values stay below the default `max.message.bytes` of about 1 MiB even before compression. The number was
 * chosen, not measured.
 */
const BATCH_CHARACTERS_MAX = 256 << 10

/** The topic is compacted, as a registry requires. It is not tiered, since its records come from the saved state. */
const SCHEMAS_TOPIC_CONFIGS = { 'cleanup.policy': 'compact', 'remote.storage.enable': 'false' }

export async function restoreSchemas(state: ClusterState, context: RestoreContext): Promise<void> {
  if (state.schemas === null) return
  const savedRecords = state.schemas.records

  const present = await retryUntilReady(() => readSchemas(context))
  requireNoConflict(savedRecords, present)
  const missing = missingRecords(savedRecords, present?.records ?? [])

  if (present === null) {
    // read-state.ts reads the topics after the schemas, so a state with schemas has their topic, unless that was
    // deleted in between.
    const savedTopic = state.topics.find(({ name }) => name === SCHEMAS_TOPIC)!
    await createIfMissing(savedTopic, SCHEMAS_TOPIC_CONFIGS, context)
  }

  if (!context.isDryRun) {
    await produceRecords(missing, context)
    // A client may have registered a schema since the first check, and taken one of the saved ids.
    const afterwards = await retryUntilReady(() => readSchemas(context))
    requireNoConflict(savedRecords, afterwards)
  }

  const restoredCount = versionCount(missing)
  if (restoredCount > 0) context.report.done.push(`restored schema versions: ${restoredCount}`)
}

function requireNoConflict(savedRecords: readonly StoredRecord[], present: SavedSchemas | null): void {
  const conflict = conflictBetween(savedRecords, present?.records ?? [])
  if (conflict !== null) throw new Error(`${conflict}, so restored records would be read under the wrong schema`)
}

/** The batches are sent one after the other, so that the records keep their order. */
async function produceRecords(records: readonly StoredRecord[], context: RestoreContext): Promise<void> {
  for (const batchRecords of splitIntoBatches(records)) {
    const batch = compressedBatch(batchOf(batchRecords), Codec.Gzip, crc32c)
    await retryUntilReady(async () => {
      const leader = await connectToSchemasLeader(context)
      await produceBatch(leader, SCHEMAS_TOPIC, SCHEMAS_PARTITION, batch)
    })
  }
}

/** A record that reaches the limit by itself gets a batch of its own. */
function* splitIntoBatches(records: readonly StoredRecord[]): Generator<StoredRecord[]> {
  let batch: StoredRecord[] = []
  let characters = 0

  for (const record of records) {
    if (batch.length > 0 && characters + charactersOf(record) >= BATCH_CHARACTERS_MAX) {
      yield batch
      batch = []
      characters = 0
    }
    batch.push(record)
    characters += charactersOf(record)
  }
  if (batch.length > 0) yield batch
}
