import { expect, test } from 'vitest'
import { Checkpointer, type CheckpointerOptions } from '../../../src/storage/shard-storage/checkpoint/checkpointer.ts'
import { RowChanges } from '../../../src/storage/shard-storage/checkpoint/row-changes.ts'

/** A checkpointer whose first fsync fails, and a count of what it has done. */
function failing() {
  const done = { syncs: 0, written: 0, failures: [] as string[] }
  const options = {
    drainer: {
      unsyncedSegments: 0,
      oldestSequence: 1,
      dirty: [],
      drainAndSync: async () => undefined,
      syncAll: async () => {
        if (done.syncs++ === 0) throw new Error('EIO')
      },
    },
    rows: new RowChanges([]),
    writer: {
      isBaseDue: false,
      write: async () => {
        done.written++
      },
    },
    logs: () => [],
    sequenceToFree: () => 0,
    unsyncedSequence: () => 1,
    storeLeaderEpochs: async () => undefined,
    storeLogStarts: async () => undefined,
    onRow: () => undefined,
    onCheckpoint: () => undefined,
    onFailure: (error: Error) => done.failures.push(error.message),
  } as unknown as CheckpointerOptions
  return { checkpointer: new Checkpointer(options), done }
}

test('no checkpoint follows a failed fsync, although the next fsync would succeed', async () => {
  const { checkpointer, done } = failing()
  checkpointer.startDue()
  checkpointer.startDue()
  await expect(checkpointer.whenIdle()).rejects.toThrow('EIO')
  checkpointer.startDue()
  await expect(checkpointer.finish(1)).rejects.toThrow('EIO')
  expect(done).toEqual({ syncs: 1, written: 0, failures: ['EIO'] })
})

test('a failure elsewhere stops the checkpoint in flight', async () => {
  const { checkpointer, done } = failing()
  done.syncs = 1
  checkpointer.startDue()
  checkpointer.fail(new Error('EIO of another file'))
  await expect(checkpointer.whenIdle()).rejects.toThrow('another')
  expect(done.written).toBe(0)
})
