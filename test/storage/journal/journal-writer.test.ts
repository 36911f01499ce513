// Which path a journal write takes to the disk, and what is reported on the way. The ring and the queue are fakes.
import { beforeEach, expect, test } from 'vitest'
import {
  DISK_ALIGNED,
  DISK_RING_WRITTEN,
  DISK_SYNC,
  PROGRESS_DONE,
  PROGRESS_ERRNO,
  PROGRESS_WORDS,
  PROGRESS_WRITTEN,
  RING_BYTES_MAX,
  RING_IN_FLIGHT,
  RING_REJECTED,
  RING_SYNCED,
  RING_WRITTEN,
} from '../../../src/base/native/contract.ts'
import { JournalWriter } from '../../../src/storage/journal/journal-writer.ts'

const FILE = 5
const SLICES = Int32Array.of(0, 64, 100)

let submitted: string[]
let progress: Int32Array
let status: number
let writer: JournalWriter

beforeEach(() => {
  submitted = []
  progress = new Int32Array(PROGRESS_WORDS)
  status = RING_IN_FLIGHT
  const note =
    (way: string) => (descriptor: number, position: number, slices: Int32Array, count: number, flags: number) =>
      submitted.push(`${way} ${descriptor} at ${position}: ${slices.subarray(0, count * 3)}, flags ${flags}`)
  const queue = { submit: note('queue'), close: () => submitted.push('queue closed') }
  const ring = { submit: note('ring'), poll: () => status, close: () => submitted.push('ring closed') }
  writer = new JournalWriter(queue as never, progress, ring as never)
})

function known(): [isWritten: boolean, isSynced: boolean, errno: number] {
  writer.poll()
  return [writer.isWritten, writer.isSynced, writer.errno]
}

test('a small write goes through the ring', () => {
  writer.submit(FILE, 8192, SLICES, 1, RING_BYTES_MAX, true)
  expect(submitted).toEqual([`ring 5 at 8192: 0,64,100, flags ${DISK_RING_WRITTEN}`])
  expect(known()).toEqual([false, false, 0])
  status = RING_WRITTEN
  expect(known()).toEqual([true, false, 0])
  status = RING_SYNCED
  expect(known()).toEqual([true, true, 0])
  status = RING_IN_FLIGHT
  writer.submit(FILE, 12_288, SLICES, 1, 100, false)
  expect(submitted.slice(1)).toEqual(['ring 5 at 12288: 0,64,100, flags 0'])
  expect(known()).toEqual([false, false, 0])
  status = -5
  expect(known()).toEqual([false, false, 5])
})

test('a large write goes through the queue', () => {
  writer.submit(FILE, 0, SLICES, 1, RING_BYTES_MAX + 1, false)
  expect(submitted).toEqual([`queue 5 at 0: 0,64,100, flags ${DISK_ALIGNED | DISK_SYNC}`])
  status = RING_SYNCED
  expect(known()).toEqual([false, false, 0])
  progress[PROGRESS_WRITTEN] = 1
  expect(known()).toEqual([true, false, 0])
  progress[PROGRESS_DONE] = 1
  expect(known()).toEqual([true, true, 0])
})

test('a write that the ring rejects goes to the queue, which can wait for disk space', () => {
  writer.submit(FILE, 4096, SLICES, 1, 100, true)
  status = RING_REJECTED
  expect(known()).toEqual([false, false, 0])
  expect(submitted.slice(1)).toEqual([
    `queue 5 at 4096: 0,64,100, flags ${DISK_ALIGNED | DISK_SYNC | DISK_RING_WRITTEN}`,
  ])
  progress[PROGRESS_ERRNO] = 28
  expect(known()).toEqual([false, false, 28])
  writer.close()
  expect(submitted.slice(2)).toEqual(['ring closed', 'queue closed'])
})
