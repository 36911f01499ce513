// The add-on reads a file in pieces of 128 KiB, which may end anywhere in a batch header.
import { closeSync, openSync, writeFileSync } from 'node:fs'
import { afterAll, expect, test } from 'vitest'
import { loadNative } from '../../../src/base/native/load.ts'
import { batchOf } from '../../kit/batches.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { seededIntegers } from '../../kit/random.ts'
import { corrupted, ROUNDS, SEED } from './corruption.ts'

const native = loadNative()
const directory = temporaryDirectory('scan')
afterAll(() => removeDirectory(directory))

function scan(bytes: Uint8Array, length = bytes.length) {
  writeFileSync(`${directory}/file`, Buffer.concat([Buffer.alloc(7), bytes]))
  const descriptor = openSync(`${directory}/file`, 'r')
  return native.scanFile!(descriptor, 7, length).finally(() => closeSync(descriptor))
}

test('a scan has the CRC and every header, wherever a piece ends', async () => {
  for (let shortBy = 0; shortBy < 160; shortBy++) {
    const batches = [(128 << 10) - shortBy, 1, 300_000, 5].map((length) => batchOf(['x'.repeat(length)]))
    const bytes = Buffer.concat(batches)
    const headers = Buffer.concat(batches.map((batch) => batch.subarray(0, 61)))
    expect(await scan(bytes)).toEqual({ length: bytes.length, crc: native.crc32c(bytes, 0, bytes.length, 0), headers })
  }
})

test.each([0, 0x80, 0xff])('a scan of a short file that is filled with %i ends, within its length', async (byte) => {
  const { length, headers } = await scan(Buffer.alloc(300_000, byte), 400_000)
  expect([length, headers.length <= length]).toEqual([300_000, true])
})

test('a scan of corrupt batches follows their lengths, and never goes backwards', async () => {
  const random = seededIntegers(SEED)
  const batches = [1, 500, 70_000, 130_980].map((length) => batchOf(['x'.repeat(length)]))
  for (let round = 0; round < ROUNDS / 4; round++) {
    const bytes = Buffer.concat(Array.from({ length: 4 }, () => corrupted(batches[random(batches.length)]!, random)))
    const expected: Buffer[] = []
    for (let at = 0; at < bytes.length;) {
      expected.push(bytes.subarray(at, at + 61))
      at += at + 61 > bytes.length ? 61 : Math.max(61, 12 + bytes.readUInt32BE(at + 8))
    }
    const crc = native.crc32c(bytes, 0, bytes.length, 0)
    const headers = Buffer.concat(expected)
    expect(await scan(bytes), `seed ${SEED}, round ${round}`).toEqual({ length: bytes.length, crc, headers })
  }
})

test('an empty range has no header, and a failed read rejects', async () => {
  expect(await scan(Buffer.alloc(0), 10)).toEqual({ length: 0, crc: 0, headers: Buffer.alloc(0) })
  await expect(native.scanFile!(-1, 0, 10)).rejects.toThrow('Bad file descriptor')
})
