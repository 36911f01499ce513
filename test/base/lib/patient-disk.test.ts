import { expect, test } from 'vitest'
import { DiskError } from '../../../src/base/lib/env.ts'
import { replaceSmallFile } from '../../../src/base/lib/files.ts'
import { PatientDisk } from '../../../src/base/lib/patient-disk.ts'
import { type DiskOperation, FakeDisk, fakeEnv } from '../../cluster/raft/fake-disk.ts'

/** Full from the `first` operation on, until it is told otherwise. */
class FullDisk extends FakeDisk {
  first = 0
  isFull = true
  code = 'ENOSPC'
  refused = 0

  override begin(operation: DiskOperation | 'read', path: string): void {
    if (this.isFull && this.operations >= this.first) {
      this.refused++
      throw new DiskError('write', 'a', this.code)
    }
    super.begin(operation, path)
  }
}

async function until(isSo: () => boolean): Promise<void> {
  while (!isSo()) await new Promise(setImmediate)
}

test('an operation that gets ENOSPC completes when there is room', async () => {
  // Making the file, writing it, renaming it.
  for (const first of [0, 2, 4]) {
    const full = new FullDisk()
    full.first = first
    const disk = new PatientDisk(fakeEnv(full, 1))
    disk.isPatient = true
    const replaced = replaceSmallFile(disk, 'data/a', 'content')
    await until(() => full.refused > 1)
    full.isFull = false
    await replaced
    expect(disk.isWaiting).toBe(false)
    expect(Buffer.from(full.bytesOf('data/a')).toString()).toBe('content')
  }
})

test('an fsync is never retried, nor is any other error', async () => {
  const full = new FullDisk()
  const disk = new PatientDisk(fakeEnv(full, 1))
  disk.isPatient = true
  full.isFull = false
  const file = await disk.open('data/a', 'write')
  full.isFull = true
  await expect(file.sync()).rejects.toThrow('ENOSPC')
  full.code = 'EIO'
  await expect(file.write(new Uint8Array(1), 0)).rejects.toThrow('EIO')
  expect(full.refused).toBe(2)
})

test('without patience ENOSPC is an error, also for operations that already wait', async () => {
  const full = new FullDisk()
  const disk = new PatientDisk(fakeEnv(full, 1))
  await expect(disk.open('data/a', 'write')).rejects.toThrow('ENOSPC')
  disk.isPatient = true
  const opened = disk.open('data/a', 'write')
  await until(() => disk.isWaiting)
  disk.isPatient = false
  await expect(opened).rejects.toThrow('ENOSPC')
})

test('a failed fsync fails for later callers, and for those that already wait', async () => {
  const failing = new FakeDisk()
  const disk = new PatientDisk(fakeEnv(failing, 1))
  const file = await disk.open('data/a', 'write')
  const failed: string[] = []
  failing.fault = (operation, path) => {
    if ((operation !== 'fsync' && operation !== 'fdatasync') || failed.includes(path)) return null
    failed.push(path)
    return 'EIO'
  }
  const syncs = await Promise.allSettled([
    disk.syncDirectory('data'),
    disk.syncDirectory('data'),
    file.sync(),
    file.sync(),
  ])
  expect(syncs.map(({ status }) => status)).toEqual(Array(4).fill('rejected'))
  expect(failed).toEqual(['data', 'data/a'])
  await expect(disk.syncDirectory('data')).rejects.toThrow('EIO')
  await expect((await disk.open('data/a', 'read')).sync()).rejects.toThrow('EIO')
  failing.fault = null
  await disk.syncDirectory('other')
})

test('after a failure no fsync succeeds, not even one that waits', async () => {
  const disk = new PatientDisk(fakeEnv(new FakeDisk(), 1))
  const file = await disk.open('data/a', 'write')
  const syncs = Promise.allSettled([file.sync(), disk.syncDirectory('data')])
  disk.fail()
  expect((await syncs).map(({ status }) => status)).toEqual(['rejected', 'rejected'])
  await expect(file.sync()).rejects.toThrow('ECANCELED')
})

test('ending the fsyncs waits for the one in flight, and refuses later ones', async () => {
  const disk = new PatientDisk(fakeEnv(new FakeDisk(), 1))
  const events: string[] = []
  let finish: (() => void) | undefined
  disk
    .syncInTurn(
      'data',
      () =>
        new Promise((resolve) => {
          finish = resolve
        }),
    )
    .then(() => events.push('fsynced'))
  await until(() => finish !== undefined)
  const ended = disk.endSyncs().then(() => events.push('ended'))
  await expect(disk.syncDirectory('other')).rejects.toThrow('ECANCELED')
  finish!()
  await ended
  expect(events).toEqual(['fsynced', 'ended'])
})

test('without a descriptor an idle file is closed and it is retried, patient or not; if there is none, it waits', async () => {
  const full = new FullDisk()
  full.code = 'EMFILE'
  const disk = new PatientDisk(fakeEnv(full, 1))
  let idleFiles = 2
  disk.closeIdleFile = async () => {
    if (idleFiles === 0) return false
    if (--idleFiles === 0) full.isFull = false
    return true
  }
  await disk.syncDirectory('data')
  expect([full.refused, idleFiles]).toEqual([2, 0])

  full.isFull = true
  const opened = disk.open('data/a', 'write')
  await until(() => full.refused > 4)
  full.isFull = false
  await opened
})

test('a process that has no descriptor for long is told so', async () => {
  const full = new FullDisk()
  full.code = 'ENFILE'
  await expect(new PatientDisk(fakeEnv(full, 1)).open('data/a', 'write')).rejects.toThrow('ENFILE')
})
