// A streaming log is fsynced while it is written: one fsync after the other, and never too far behind.
import { expect, test } from 'vitest'
import type { PartitionLog } from '../../src/log/partition-log.ts'
import type { Segment } from '../../src/log/segment/segment.ts'
import { WriteState } from '../../src/log/write-state.ts'
import { StreamSyncs, type StreamSyncsOptions } from '../../src/storage/write/stream-syncs.ts'

const BOUNDS = {
  pausedBytesMax: 200,
  unsyncedBytesMax: 1000,
  unrecordedBytesMax: 500,
}

/** A log with one byte for each record, on a disk whose fsyncs complete when the test says so. */
function world() {
  const events: string[] = []
  const ends: ((failure?: Error) => void)[] = []
  const log = {
    isClosed: false,
    partition: { isLeader: true },
    drainedOffset: 0,
    durableOffset: 0,
    waits: { commits: { isEmpty: false }, consumers: { isEmpty: true } },
    advanceDurable: (offset: number) => {
      log.durableOffset = offset
    },
    writes: new WriteState(),
    commit: () => events.push(`committed ${log.durableOffset}`),
  }
  const options = {
    syncs: {
      syncTo: () => {
        return new Promise<void>((resolve, reject) => ends.push((failure) => (failure ? reject(failure) : resolve())))
      },
    },
    bypass: { onSynced: (_log: unknown, bytes: number) => events.push(`${bytes} a sync`) },
    entries: { write: async (_log: unknown, _kind: number, offset: number) => events.push(`journal knows ${offset}`) },
    bounds: BOUNDS,
    onSynced: () => undefined,
    onResumed: () => events.push('resumed'),
    onFailure: (error: Error) => events.push(error.message),
    wake: () => undefined,
  } as unknown as StreamSyncsOptions
  const syncs = new StreamSyncs(options)
  const partition = log as unknown as PartitionLog
  const segment = { drainedBytes: 0 } as Segment
  return {
    log,
    partition,
    syncs,
    write: (bytes: number) => {
      const offset = log.drainedOffset
      log.drainedOffset += bytes
      segment.drainedBytes += bytes
      syncs.onWritten(partition, segment, offset, bytes)
    },
    /** Completes the fsync in flight, and returns the events so far. */
    async end(failure?: Error): Promise<string[]> {
      expect(ends).toHaveLength(1)
      ends.pop()!(failure)
      await new Promise((resolve) => setImmediate(resolve))
      return events.splice(0)
    },
  }
}

test('bytes written during an fsync go into the next one', async () => {
  const { log, syncs, write, end } = world()
  write(10)
  write(20)
  expect(log.writes.syncedEnd?.bytes).toBe(0)
  expect(await end()).toEqual(['committed 10', '10 a sync'])
  expect(log.writes.syncedEnd?.bytes).toBe(10)
  write(30)
  expect(syncs.isIdle).toBe(false)
  expect(await end()).toEqual(['committed 30', '20 a sync'])
  expect(log.writes.syncedEnd?.bytes).toBe(30)
  expect(await end()).toEqual(['committed 60', '30 a sync'])
  expect([syncs.isIdle, log.writes.syncedEnd]).toEqual([true, null])
})

test('an fsync lingers while no request waits, within limits of time and size', async () => {
  const { log, syncs, write, end } = world()
  log.waits.commits.isEmpty = true
  syncs.run(100)
  write(10)
  syncs.run(104)
  write(20)
  expect([syncs.isIdle, syncs.nextDeadlineMs()]).toEqual([false, 105])
  syncs.run(105)
  expect(await end()).toEqual(['committed 30', '30 a sync'])
  write(199)
  write(1)
  expect(syncs.nextDeadlineMs()).toBe(Number.POSITIVE_INFINITY)
  expect(await end()).toEqual(['committed 230', '200 a sync'])
  write(10)
  // A consumer waits at the end.
  log.waits.consumers.isEmpty = false
  write(10)
  expect(await end()).toEqual(['committed 250', '20 a sync'])
  expect(syncs.isIdle).toBe(true)
})

test('a request that starts to wait ends the lingering at once', async () => {
  const { log, partition, syncs, write, end } = world()
  log.waits.commits.isEmpty = true
  syncs.syncSoon(partition)
  write(10)
  expect(syncs.nextDeadlineMs()).toBe(5)
  log.waits.consumers.isEmpty = false
  syncs.syncSoon(partition)
  syncs.syncSoon(partition)
  expect(syncs.nextDeadlineMs()).toBe(Number.POSITIVE_INFINITY)
  expect(await end()).toEqual(['committed 10', '10 a sync'])
})

test('a follower does not linger, because its next fetch waits for the fsync', async () => {
  const { log, write, end } = world()
  log.waits.commits.isEmpty = true
  log.partition.isLeader = false
  write(10)
  expect(await end()).toEqual(['committed 10', '10 a sync'])
})

test('writes wait when fsyncs fall behind, and the journal gets an entry from time to time', async () => {
  const { partition, syncs, write, end } = world()
  write(600)
  expect(syncs.isBehind(partition)).toBe(false)
  write(400)
  expect(syncs.isBehind(partition)).toBe(true)
  expect(await end()).toEqual(['committed 600', '600 a sync', 'journal knows 600', 'resumed'])
  expect(syncs.isBehind(partition)).toBe(false)
  expect(await end()).toEqual(['committed 1000', '400 a sync'])
})

test('a deleted log is no longer fsynced, and its blocked write is resumed', async () => {
  const { log, partition, syncs, write, end } = world()
  write(1000)
  write(1000)
  expect(syncs.isBehind(partition)).toBe(true)
  log.isClosed = true
  const settled = syncs.whenIdle(partition)
  expect(await end()).toEqual(['resumed'])
  await settled
  expect(syncs.isIdle).toBe(true)
})

test('a failed fsync is reported, and releases those who wait for it', async () => {
  const { partition, syncs, write, end } = world()
  write(10)
  const settled = syncs.whenIdle(partition)
  expect(await end(new Error('EIO'))).toEqual(['EIO'])
  await settled
})
