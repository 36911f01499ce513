// The trusted wall-clock time is kept across restarts.
import { expect, test } from 'vitest'
import { TrustedTime } from '../../../../src/server/broker/time/trusted-time.ts'
import { FakeDisk } from '../../../cluster/raft/fake-disk.ts'
import { seededRandom } from '../../../kit/random.ts'

const T = 1_700_000_000_000
const MINUTE = 60_000

const trusted = (trustedMs: number) => ({ trustedMs, steadyMs: null })

test('roughly the last time survives a power cut, with one write in ten minutes at most', async () => {
  const disk = new FakeDisk()
  const time = await TrustedTime.open(disk, 'data')
  expect(time.last).toBeNull()
  await Promise.all([time.store(trusted(T)), time.store(trusted(T + 1)), time.store(trusted(T + 2))])
  const syncs = disk.syncs
  for (let minute = 1; minute < 10; minute++) await time.store(trusted(T + minute * MINUTE))
  expect(disk.syncs).toBe(syncs)
  await time.store(trusted(T + 10 * MINUTE))
  expect(disk.syncs).toBe(syncs + 1)
  const after = await TrustedTime.open(disk.afterPowerCut(seededRandom(1)), 'data')
  expect(after.last).toEqual(trusted(T + 10 * MINUTE))
  // A clock was trusted although it went back.
  await after.store(trusted(T))
  expect(after.last).toEqual(trusted(T))
})

test('a doubt is stored at once, and so is its end', async () => {
  const disk = new FakeDisk()
  const time = await TrustedTime.open(disk, 'data')
  for (const trust of [trusted(T), { trustedMs: T + 1, steadyMs: 0 }, trusted(T + 2)]) {
    await time.store(trust)
    expect((await TrustedTime.open(disk.afterPowerCut(seededRandom(1)), 'data')).last).toEqual(trust)
  }
})

test.each(['', '5\nx\n', 'x', '17', '-5\n', '1'.repeat(16)])('a file that says %j says nothing', async (text) => {
  const disk = new FakeDisk()
  const file = await disk.open('data/millrace-trusted-time', 'write')
  await file.write(new TextEncoder().encode(text), 0)
  expect((await TrustedTime.open(disk, 'data')).last).toBeNull()
})
