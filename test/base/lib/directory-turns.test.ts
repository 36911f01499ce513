import { expect, test } from 'vitest'
import { createDirectoryTurnsMemory, DirectoryTurns } from '../../../src/base/lib/directory-turns.ts'
import { DiskError } from '../../../src/base/lib/env.ts'
import { FakeDisk, fakeEnv } from '../../cluster/raft/fake-disk.ts'

/**
 * Three threads over two log directories. Each fsync that reaches the disk stays in `begun`, where the test ends it.
 */
function threads() {
  const memory = createDirectoryTurnsMemory(2)
  const { clock } = fakeEnv(new FakeDisk(), 1)
  const begun: { thread: number; succeed: () => void; fail: (error: Error) => void }[] = []
  const turns = [0, 1, 2].map((thread) => new DirectoryTurns(memory, ['one', 'two'], thread, clock))
  const sync = (thread: number, path: string) =>
    turns[thread]!.sync(path, () => new Promise((succeed, fail) => begun.push({ thread, succeed, fail })))
  return { turns, begun, sync, order: () => begun.map(({ thread }) => thread) }
}

/** Every thread that waits looks at its directory again. */
const look = () => new Promise(setImmediate)

test('an fsync that fails in one thread fails with the same error in those that wait, and in those that come later', async () => {
  const { begun, sync, order } = threads()
  const syncs = Promise.all([0, 1].map((thread) => sync(thread, 'one').catch((error) => error.message)))
  await look()
  begun[0]!.fail(new DiskError('fsync', 'one', 'ENOSPC'))
  expect(await syncs).toEqual(Array(2).fill('fsync one: ENOSPC'))
  await expect(sync(2, 'one')).rejects.toThrow('fsync one: ENOSPC')
  await expect(sync(0, 'one')).rejects.toThrow('fsync one: ENOSPC')
  expect(order()).toEqual([0])
})

test('a log directory neither holds up nor fails another directory', async () => {
  const { begun, sync, order } = threads()
  const failing = sync(0, 'one')
  const others = [sync(1, 'two'), sync(1, 'one/topic-0'), sync(2, 'one/topic-1')]
  expect(order()).toEqual([0, 1, 1, 2])
  begun[0]!.fail(new DiskError('fsync', 'one', 'EIO'))
  await expect(failing).rejects.toThrow('EIO')
  for (const { succeed } of begun) succeed()
  await Promise.all(others)
  const later = sync(2, 'two')
  begun[4]!.succeed()
  await later
})

test('an fsync that was in flight does not serve the thread that comes later', async () => {
  const { begun, sync, order } = threads()
  const syncs = [sync(0, 'one'), sync(1, 'one')]
  begun[0]!.succeed()
  await look()
  expect(order()).toEqual([0, 1])
  begun[1]!.succeed()
  await Promise.all(syncs)
})

test('a thread that never gets the turn is served by the second fsync of a busy thread', async () => {
  const { begun, sync, order } = threads()
  const busy = (async () => {
    for (let i = 0; i < 3; i++) await sync(0, 'one')
  })()
  let isServed = false
  sync(1, 'one').then(() => (isServed = true))
  const served: boolean[] = []
  for (let i = 0; i < 3; i++) {
    begun[i]!.succeed()
    await look()
    served.push(isServed)
  }
  await busy
  expect(served).toEqual([false, true, true])
  expect(order()).toEqual([0, 0, 0])
})

test('a directory that could not be opened is retried', async () => {
  const { begun, sync, order } = threads()
  const first = sync(0, 'one')
  const second = sync(1, 'one')
  begun[0]!.fail(new DiskError('open', 'one', 'EMFILE'))
  await expect(first).rejects.toThrow('EMFILE')
  await look()
  expect(order()).toEqual([0, 1])
  begun[1]!.succeed()
  await second
})

test('a thread that ends in its turn fails that directory alone, and nobody waits for ever', async () => {
  const { turns, begun, sync } = threads()
  sync(0, 'one')
  const waiting = sync(2, 'one')
  sync(1, 'two')
  const other = sync(2, 'two')
  turns[2]!.onThreadEnded(0)
  await expect(waiting).rejects.toThrow('fsync one: ECANCELED')
  begun[1]!.succeed()
  await look()
  begun[2]!.succeed()
  await other
})
