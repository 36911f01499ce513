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

test('a long downtime is left out for its own length and a day at most, also after a restart', async () => {
  const hour = 60 * MINUTE
  const day = 24 * hour
  const disk = new FakeDisk()
  const startAt = async (trustedMs: number) => {
    const time = await TrustedTime.open(disk, 'data')
    time.noteStart(trustedMs, hour)
    await time.store(trusted(trustedMs))
    const { ms = 0, untilMs = trustedMs } = time.downtime ?? {}
    return [ms / MINUTE, (untilMs - trustedMs) / MINUTE]
  }
  expect([await startAt(T), await startAt(T + hour)]).toEqual([
    [0, 0],
    [0, 0],
  ])
  expect(await startAt(T + 4 * hour)).toEqual([170, 170])
  expect(await startAt(T + 4 * hour + 30 * MINUTE)).toEqual([170, 140])
  // The earlier downtime is believed by now, so an engine that runs once a week is never further behind.
  for (const week of [1, 2]) expect(await startAt(T + 4 * hour + 30 * MINUTE + week * 7 * day)).toEqual([10_070, 1440])
})
