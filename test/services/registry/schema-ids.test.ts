// The add-on finds the schema id that the records of a batch share, as `schemaIdsOf` does, also in compressed batches.
import { expect, test } from 'vitest'
import { compressedBatch } from '../../../src/base/compression/record-batches.ts'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import * as contract from '../../../src/base/native/contract.ts'
import { loadAddon } from '../../../src/base/native/load.ts'
import { SCHEMA_ID_HEADERS } from '../../../src/base/wire/schema-id.ts'
import { batchOf } from '../../../src/client/records.ts'
import { schemaIdsOf } from '../../../src/server/shard/produce/schema-ids.ts'
import { Random } from '../../kit/random.ts'
import { withSchemaId } from './codec.ts'

const { BatchValidator } = loadAddon()

function sharedIdsOf(batch: Uint8Array, flags: number) {
  const arena = new Uint8Array(new SharedArrayBuffer(batch.length))
  arena.set(batch)
  const results = new Int32Array(contract.RUN_RESULT_WORDS)
  const row = new Int32Array(contract.BATCH_WORDS).fill(9)
  const run = Int32Array.of(0, 0, batch.length, 1 | contract.RUN_DECOMPRESS | flags)
  new BatchValidator([arena], 64 << 20).validate(run, 1, results, row)
  expect(results[0]).toBe(contract.RUN_OK)
  return { key: row[contract.BATCH_KEY_SCHEMA_ID], value: row[contract.BATCH_VALUE_SCHEMA_ID] }
}

test('generated batches have the id that all their keys or values begin with, and otherwise none', () => {
  let sharedCount = 0
  for (let seed = 1; seed <= 300; seed++) {
    const random = new Random(seed)
    // A long batch is decompressed in pieces, between which an id may be cut.
    const count = seed % 30 === 0 ? 20_000 : 1 + random.below(5)
    const odd = [Buffer.of(), Buffer.of(0, 0, 0, 7), Buffer.of(1, 0, 0, 0, 7), withSchemaId(8, Buffer.of())]
    const field = (id: number) => {
      if (random.chance(3 * count)) return random.oneOf([...odd, withSchemaId(-7, Buffer.of())])
      return random.chance(5) ? null : withSchemaId(id, Buffer.alloc(random.below(12), 1))
    }
    const names = random.chance(4) ? Object.values(SCHEMA_ID_HEADERS) : ['traceparent', 'content-language', '_']
    const records = Array.from({ length: count }, () => ({
      key: field(7),
      value: field(2 ** 31 - 1),
      headers: random.chance(3) ? [{ key: random.oneOf(names), value: withSchemaId(9, Buffer.of()) }] : [],
    }))
    const hasIdHeader = records.some(({ headers }) => headers[0]?.key.endsWith('_schema_id'))
    const batch = batchOf(records)
    const [key, value] = (['key', 'value'] as const).map((part) => {
      const [id, other] = schemaIdsOf(batch, part) ?? []
      return hasIdHeader || other !== undefined || !(Number(id) > 0) ? 0 : id
    })
    const sent = compressedBatch(batch, (seed + (count >> 14) * (seed / 30)) % 5, crc32c)
    expect(sharedIdsOf(sent, contract.RUN_SCHEMA_IDS), `seed ${seed}`).toEqual({ key, value })
    expect(sharedIdsOf(sent, 0), `seed ${seed}`).toEqual({ key: 0, value: 0 })
    if (value !== 0) sharedCount++
  }
  expect(sharedCount).toBeGreaterThan(100)
})
