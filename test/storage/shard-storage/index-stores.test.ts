import { expect, test } from 'vitest'
import { storeIndexes } from '../../../src/storage/log/segment/index-files.ts'
import { Segment } from '../../../src/storage/log/segment/segment.ts'
import { IndexStores } from '../../../src/storage/shard-storage/write/index-stores.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'

const BATCH_BYTES = 100
const UNINDEXED_BATCHES_MAX = 10

/** A segment with an index entry for each batch but its first, and with three of them stored. */
async function indexedSegment() {
  const disk = new FakeDisk()
  await disk.makeDirectory('t-0')
  const stores = new IndexStores(disk, UNINDEXED_BATCHES_MAX * BATCH_BYTES)
  const segment = new Segment({ topic: 't', topicId: '', partition: 0, directory: 't-0' }, 0, 0)
  let offset = 0
  const storedEntries = () => disk.bytesOf(segment.indexPath('index')).length / 8
  async function entriesAfterSync(batches: number): Promise<number> {
    for (const end = offset + batches; offset < end; offset++)
      segment.append(offset, { baseOffset: offset, length: BATCH_BYTES, maxTimestamp: offset }, 0)
    segment.drainedBytes = segment.appendedBytes
    await stores.beforeSync(segment)
    return storedEntries()
  }
  expect(await entriesAfterSync(4)).toBe(3)
  return { disk, stores, segment, entriesAfterSync, storedEntries }
}

test('the entries of an active segment wait until enough of it is unindexed', async () => {
  const { entriesAfterSync } = await indexedSegment()
  expect([await entriesAfterSync(4), await entriesAfterSync(4), await entriesAfterSync(1)]).toEqual([3, 3, 12])
})

test('no entry of a sealed segment waits', async () => {
  const { segment, entriesAfterSync } = await indexedSegment()
  await entriesAfterSync(2)
  segment.seal()
  expect([await entriesAfterSync(0), segment.isComplete]).toEqual([5, true])
})

test('two tasks that store the indexes of a segment take turns', async () => {
  const { disk, segment, entriesAfterSync, storedEntries } = await indexedSegment()
  await entriesAfterSync(2)
  segment.seal()
  disk.slowOpen = () => new Promise((resolve) => setImmediate(resolve))
  await Promise.all([storeIndexes(disk, segment), storeIndexes(disk, segment)])
  expect([disk.conflict, storedEntries()]).toEqual([null, 5])
})

test('a shutdown stores the entries that wait', async () => {
  const { stores, entriesAfterSync, storedEntries } = await indexedSegment()
  await entriesAfterSync(2)
  await stores.storeWaiting()
  expect(storedEntries()).toBe(5)
})
