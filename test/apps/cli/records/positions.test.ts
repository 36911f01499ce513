// How `consume` handles a leader's responses: which records it prints, and where it resumes.
import { expect, test } from 'vitest'
import { formatShowing } from '../../../../src/apps/cli/records/output-format.ts'
import { ByteSource } from '../../../../src/base/lib/byte-source.ts'
import { crc32c } from '../../../../src/base/lib/crc32c.ts'
import { TextWriter } from '../../../../src/base/lib/text-writer.ts'
import { BATCH_CRC_FROM, ControlType, TRANSACTIONAL } from '../../../../src/base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../../src/base/wire/record-batch-builder.ts'
import { type Origin, PartitionPosition } from '../../../../src/client/consumer/partition-position.ts'
import { readBatches } from '../../../../src/client/fetched-batches.ts'
import { RecordReader } from '../../../../src/client/record-reader.ts'
import { jsonLinesOf } from '../../../../src/client/record-to-json.ts'
import { batchOf } from '../../../../src/client/records.ts'

const data = (baseOffset: number, producerId: number) =>
  batchOf([{ value: 'a' }], { baseOffset, producerId, attributes: TRANSACTIONAL })
const marker = (baseOffset: number, producerId: number, type: number) =>
  new RecordBatchBuilder(crc32c)
    .begin({ baseOffset, producerId, attributes: TRANSACTIONAL })
    .addControl(type, 0, new Uint8Array(6))
    .finish()

test('only the aborted transactions of a producer are dropped, also one that began before the fetch', () => {
  const log = [data(5, 1), data(6, 2), marker(7, 1, ControlType.Abort), data(8, 1), marker(9, 1, ControlType.Commit)]
  log.push(data(10, 1), marker(11, 2, ControlType.Commit), marker(12, 1, ControlType.Abort))
  const aborted = [10, 3].map((firstOffset) => ({ producerId: 1, firstOffset }))
  const { records, nextOffset } = readBatches(Buffer.concat(log), aborted)!
  expect([records.map(({ offset }) => offset), nextOffset]).toEqual([[6, 8], 13])
})

test('the records before a corrupt batch are shown, and it is not', () => {
  const damaged = Buffer.from(data(1, 1))
  damaged[damaged.length - 2]! ^= 1
  expect(readBatches(Buffer.concat([data(0, 1), damaged]), [])).toMatchObject({
    records: [{ offset: 0 }],
    nextOffset: 1,
  })
  expect(() => readBatches(damaged, [])).toThrow('its checksum is wrong')
  damaged.writeInt32BE(-12, 8)
  expect(() => readBatches(damaged, [])).toThrow('0 is not a valid batch length')
})

test("a header's name that is not UTF-8 keeps its bytes, and a time beyond all dates its number", () => {
  const batch = Buffer.from(batchOf([{ value: 'a', timestampMs: 9e15, headers: [{ key: 'caf?', value: null }] }]))
  batch[batch.lastIndexOf('?')] = 0xe9
  batch.writeUInt32BE(crc32c(batch, BATCH_CRC_FROM, batch.length - BATCH_CRC_FROM, 0), BATCH_CRC_FROM - 4)
  const reader = new RecordReader(batch)
  reader.next()
  const record = reader.placed()
  const writer = new TextWriter()
  formatShowing(['time', 'headers'])(writer, record, {
    topic: ByteSource.ofText('t'),
    partition: 0,
    number: 1,
    showing: 'stored',
  })
  expect(writer.take().toString('latin1')).toBe('9000000000000000\tcaf\xe9=\ta\n')
  jsonLinesOf('t', 0)(writer, record)
  expect(JSON.parse(`${writer.take()}`).headers).toEqual([{ key: { base64: 'Y2Fm6Q==' }, value: null }])
})

function located(origin: Origin, start: number, untilEnd = false) {
  const notices: string[] = []
  const position = new PartitionPosition(origin, untilEnd, (message) => notices.push(message))
  position.locate(bounds(10, 20, start))
  return { position, notices }
}
const bounds = (logStart: number, end: number, start = 0) => ({
  errorCode: 0,
  logStart,
  highWatermark: end,
  epoch: 2,
  end,
  start,
})

test.each<[Origin, number, number | null, string[]]>([
  ['from', 15, 15, []],
  ['from', 4, 10, ['offsets 4 to 9 are deleted: resuming at 10']],
  ['from', 25, null, ['it ends at offset 20: waiting for offset 25']],
  ['added', 20, 10, []],
  [{ committed: 20 }, 10, 20, []],
  [{ committed: 7 }, 20, 10, ['offsets 7 to 9 are deleted: resuming at 10']],
  [{ committed: 30 }, 10, 10, ['the committed offset 30 is past the end, 20: resuming at 10']],
])('in offsets 10 to 19, %j with --from %i may commit %s', (origin, start, committable, expected) => {
  const { position, notices } = located(origin, start)
  expect([position.committable, notices]).toEqual([committable, expected])
})

test('records that are deleted or truncated during a read are reported, and a truncated end is not waited for', () => {
  const { position, notices } = located('from', 10, true)
  position.locate(bounds(12, 30))
  position.advance({ nextOffset: 18, leaderEpoch: 3 })
  expect([position.offset, position.lastEpoch, position.isDone]).toEqual([18, 3, false])
  position.truncate(15, 2)
  expect([position.offset, position.lastEpoch, position.isDone]).toEqual([15, 2, true])
  expect(notices).toEqual([
    'offsets 10 to 11 are deleted: resuming at 12',
    'the log was truncated to offset 15, after it was read up to 18: resuming there',
  ])
})

test("a position has its leader's epoch before its first record, and a committed one keeps its own", () => {
  const origins: Origin[] = ['from', { seekTarget: 'end' }, { committed: 20 }, { committed: 20, epoch: 1 }]
  expect(origins.map((origin) => located(origin, 20).position.lastEpoch)).toEqual([2, 2, 2, 1])
})

test('a group that stops at the end has its offset checked first, and reads from a truncation to that end', () => {
  const { position } = located({ committed: 25, epoch: 1 }, 10, true)
  expect(position.isDone).toBe(false)
  position.truncate(15, 1)
  position.confirm()
  expect([position.offset, position.endOffset, position.isDone]).toEqual([15, 20, false])
})
