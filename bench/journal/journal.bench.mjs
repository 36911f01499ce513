// Measures the journal's cost per batch, without the disk: collecting a journal write, encoding its entries and header,
// and reporting that it is durable.
//
//   npm run build:ts && node bench/journal/journal.bench.mjs [--small]
//
// A write is durable as soon as it is submitted; bench/native/disk-queue.bench.mjs measures real ones. The checksum is
// the add-on's.

import { Arena, createArenaMemory } from '../../dist/base/memory/arena.js'
import { PROGRESS_DONE, PROGRESS_WORDS, PROGRESS_WRITTEN } from '../../dist/base/native/disk-contract.js'
import { loadNative } from '../../dist/base/native/load.js'
import { Journal } from '../../dist/storage/journal/journal.js'
import {
  encodeEntry,
  encodeWriteHeader,
  JOURNAL_ENTRY_BYTES,
  WRITE_HEADER_BYTES,
} from '../../dist/storage/journal/write-format.js'
import { Batch } from '../../dist/storage/log/batch.js'
import { heading, row } from '../micro.mjs'

const BLOCK = 1 << 20
const { crc32c } = loadNative()
const log = { topicIdWords: Int32Array.of(1, 2, 3, 4), identity: { partition: 5 } }

function batches(count, length) {
  return Array.from({ length: count }, (_, i) => {
    const batch = new Batch()
    Object.assign(batch, { log, length, baseOffset: 2 ** 40 + i * 10, nextOffset: 2 ** 40 + i * 10 + 10, crc: i })
    return batch
  })
}

function journal() {
  const progress = new Int32Array(PROGRESS_WORDS)
  let tickets = 0
  const queue = {
    submit() {
      tickets = (tickets + 1) & 0x7fffffff || 1
      progress[PROGRESS_WRITTEN] = tickets
      progress[PROGRESS_DONE] = tickets
      return tickets
    },
    close: () => undefined,
  }
  let durable = 0
  const listener = {
    onWriteStarted: () => undefined,
    onWritten: () => undefined,
    onDurable: () => durable++,
    onWriteDurable: () => undefined,
    // Everything is drained at once.
    onFileFull: () => one.release(one.unsyncedSequence),
    onFailure: (error) => {
      throw error
    },
  }
  const one = new Journal({
    shard: 0,
    runEpoch: 1,
    fileBytes: 2 ** 30,
    writeBytesMax: 2 ** 24,
    arena: new Arena(createArenaMemory(4 * BLOCK, BLOCK)),
    queue,
    progress,
    ring: null,
    checksum: crc32c,
    checkpointGeneration: () => 1,
    oldestSequence: () => Number.POSITIVE_INFINITY,
    supply: () => undefined,
    listener,
    carried: { isEmpty: true, onWriteDurable: () => undefined, onNoRoom: () => undefined },
  })
  for (const descriptor of [0, 0]) one.addFile({ descriptor })
  return one
}

heading('A journal write: collected, submitted, durable')
for (const count of [1, 10, 100, 1000]) {
  const one = journal()
  const pending = batches(count, 1000)
  await row(
    `a batch in a write of ${count}`,
    () => {
      for (const batch of pending) one.enqueue(batch)
      one.pump()
      one.pump()
    },
    count,
  )
}

const arena = new Arena(createArenaMemory(BLOCK, BLOCK))
const [batch] = batches(1, 1000)
await row('encode a journal entry', () => encodeEntry(arena.words, WRITE_HEADER_BYTES, batch))
for (const entries of [1, 100, 1000]) {
  const byteLength = WRITE_HEADER_BYTES + entries * JOURNAL_ENTRY_BYTES
  const header = {
    sequence: 2 ** 40,
    syncedBefore: 2 ** 40 - 1,
    runEpoch: 1,
    shard: 0,
    entries,
    byteLength,
    checkpointGeneration: 1,
  }
  await row(`encode a header, with the checksum of ${entries} entries`, () =>
    encodeWriteHeader(arena.bytes, arena.words, 0, header, crc32c),
  )
}
