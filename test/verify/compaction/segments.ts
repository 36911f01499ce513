// Decodes the segments of a log into plain objects, which can be compared.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as header from '../../../src/base/wire/record-batch.ts'
import { addRecords, batchesIn, type FetchedRecord } from '../../../src/client/records.ts'
import { crc32c } from '../lib/records.ts'

const text = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString()

export function segmentsOf(log: string) {
  const names = readdirSync(log)
    .filter((name) => /^\d{20}\.log$/.test(name))
    .sort()
  return names.map((name) => {
    const bytes = readFileSync(join(log, name))
    const batches = [...batchesIn(bytes)]
    if (batches.reduce((sum, { batch }) => sum + batch.length, 0) < bytes.length)
      throw new Error(`${log}/${name} is truncated`)
    return { name, batches: batches.map(describeBatch) }
  })
}

function describeBatch({ batch, view }: { batch: Uint8Array; view: DataView }) {
  const records: FetchedRecord[] = []
  addRecords(records, batch)
  const attributes = header.batchAttributes(view, 0)
  return {
    baseOffset: header.batchBaseOffset(view, 0),
    lastOffset: header.batchLastOffset(view, 0),
    leaderEpoch: header.batchLeaderEpoch(view, 0),
    producerId: header.batchProducerId(view, 0),
    producerEpoch: header.batchProducerEpoch(view, 0),
    baseSequence: header.batchBaseSequence(view, 0),
    attributes,
    isControl: header.batchIsControl(view, 0),
    deleteHorizonMs: (attributes & header.DELETE_HORIZON) === 0 ? null : header.batchBaseTimestamp(view, 0),
    maxTimestamp: header.batchMaxTimestamp(view, 0),
    isIntact: header.isBatchIntact(batch, crc32c),
    records: records.map((record) => ({
      ...record,
      key: text(record.key),
      value: text(record.value),
      headers: record.headers.map(({ key, value }) => [key, text(value)]),
    })),
  }
}
