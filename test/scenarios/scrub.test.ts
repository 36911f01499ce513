// The disk corrupts a segment. Clients get an error for that range, and read the rest.
import { closeSync, futimesSync, openSync, writeSync } from 'node:fs'
import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { batchOf, recordsIn } from '../kit/batches.ts'
import { createTopic, fetch, produce } from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'

let broker: TestBroker
afterEach(() => broker.destroy())

test('a corrupt range gets an error, and the records before and after it are served', async () => {
  broker = await TestBroker.start({ 'millrace.scrub.interval.ms': 50 })
  const client = await broker.connect()
  await createTopic(client, 'rotten', 1, { 'segment.bytes': 1 << 20 })
  for (let i = 0; i < 150; i++) {
    expect((await produce(client, 'rotten', 0, batchOf([`${i}:${'v'.repeat(9990)}`]))).errorCode).toBe(0)
  }
  await broker.restart({ 'millrace.scrub.interval.ms': 50 })
  const reader = await broker.connect()
  const directory = join(broker.directory, 'rotten-0')
  const until = async (isTrue: () => Promise<boolean>) => {
    while (!(await isTrue())) await fetch(reader, 'rotten', 0, 150, { maxWaitMs: 20 })
  }
  await until(async () => (await readdir(directory)).some((name) => name.endsWith('.checksums')))

  const path = join(directory, '00000000000000000000.log')
  const { atime, mtimeMs } = await stat(path)
  const bytes = await readFile(path)
  let position = 0
  for (let batch = 0; batch < 50; batch++) position += bytes.readInt32BE(position + 8) + 12
  // This flips a bit in a base offset, which no CRC covers. As with a real disk, the modification time stays. The calls
  // are synchronous, since the scrubber could look between them.
  const file = openSync(path, 'r+')
  writeSync(file, Uint8Array.of(bytes[position + 7]! ^ 1), 0, 1, position + 7)
  futimesSync(file, atime, (Math.floor(mtimeMs) + 0.5) / 1000)
  closeSync(file)
  await until(async () => (await fetch(reader, 'rotten', 0, 50)).errorCode === ErrorCode.CorruptMessage)

  const first = await fetch(reader, 'rotten', 0, 0)
  expect(first.errorCode).toBe(0)
  const offsets = recordsIn(first.bytes).map(({ offset }) => offset)
  expect(offsets).toEqual(Array.from(offsets, (_, i) => i))
  expect(offsets.length).toBeGreaterThan(10)
  expect(offsets.length).toBeLessThan(50)
  expect(recordsIn((await fetch(reader, 'rotten', 0, 80)).bytes)[0]!.offset).toBe(80)
  expect(recordsIn((await fetch(reader, 'rotten', 0, 149)).bytes)[0]!.offset).toBe(149)
  expect(broker.counters[0]!.damagedSegments + (broker.counters[1]?.damagedSegments ?? 0)).toBeGreaterThan(0)
})
