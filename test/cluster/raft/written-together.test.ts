// Batches that came in one fetch are written and synced at once. A power cut may tear any of them, and nothing before
// them.
import { expect, test } from 'vitest'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import { CorruptLogError } from '../../../src/cluster/raft/store/log-scan.ts'
import { LogWriter } from '../../../src/cluster/raft/store/log-writer.ts'
import { MetadataLog } from '../../../src/cluster/raft/store/metadata-log.ts'
import { seededRandom } from '../../kit/random.ts'
import { crc32c } from './crc32c.ts'
import { FakeDisk } from './fake-disk.ts'

const LOG = '/data/__cluster_metadata-0/00000000000000000000.log'

/** One record each, of 300 to 1000 bytes. */
function batch(offset: number): Uint8Array {
  const value = new Uint8Array(300 + ((offset * 97) % 700)).fill(offset + 1)
  return new RecordBatchBuilder(crc32c)
    .begin({ baseOffset: offset, leaderEpoch: 1 })
    .add({ timestampMs: 0, value })
    .finish()
}

const open = (disk: FakeDisk) =>
  MetadataLog.open(
    { disk, logDirectory: '/data', crc32c, epochMax: Number.POSITIVE_INFINITY, replayFrom: 0 },
    () => undefined,
  )

/** Appends in groups; resolves to where the synced log ends when there is no more power, or nothing more to write. */
async function write(disk: FakeDisk, groups: readonly number[]): Promise<number> {
  let syncedEnd = 0
  try {
    const log = await open(disk)
    const failed: Error[] = []
    const writer = new LogWriter(log, { onSynced: () => undefined, onFailed: (error) => failed.push(error) })
    for (const count of groups) {
      const from = log.endOffset
      for (let offset = from; offset < from + count; offset++) writer.append(batch(offset))
      await writer.idle()
      if (failed.length > 0) throw failed[0]
      syncedEnd = writer.syncedEnd
    }
  } catch {
    // The power is off.
  }
  return syncedEnd
}

test('several batches take one fsync, and one before it that names them', async () => {
  const disk = new FakeDisk()
  await write(disk, [1, 20])
  const { syncs } = disk
  await write(disk, [20])
  // One more is the start's, and one that of the epochs' file.
  expect(disk.syncs - syncs).toBe(4)
  expect((await open(disk)).endOffset).toBe(41)
})

test('power is cut at every step: nothing synced is lost, and of the rest a prefix is left', async () => {
  const groups = [1, 4, 1, 3, 2, 1, 1]
  const whole = new FakeDisk()
  await write(whole, groups)
  let torn = 0
  for (let step = 0; step <= whole.operations; step++) {
    for (let seed = 1; seed <= 4; seed++) {
      const label = `step ${step} seed ${seed}`
      const disk = new FakeDisk()
      disk.operationsLeft = step
      const syncedEnd = await write(disk, groups)
      const after = disk.afterPowerCut(seededRandom(seed * 1000 + step))
      const { endOffset } = await open(after)
      expect(endOffset, label).toBeGreaterThanOrEqual(syncedEnd)
      if (endOffset > syncedEnd) torn++
      // The log goes on from there, and is whole again.
      expect(await write(after, [1, 2]), label).toBe(endOffset + 3)
      expect((await open(after)).endOffset, label).toBe(endOffset + 3)
    }
  }
  expect(torn).toBeGreaterThan(0)
})

test('corruption in a batch before those that were written together last is an error', async () => {
  for (const groups of [
    [3, 1],
    [3, 3],
  ]) {
    const disk = new FakeDisk()
    await write(disk, groups)
    const bytes = disk.bytesOf(LOG).slice()
    bytes[batch(0).length + 100]! ^= 1
    disk.setBytes(LOG, bytes)
    await expect(open(disk), `${groups}`).rejects.toThrow(CorruptLogError)
  }
})
