// A shard chooses between journal and bypass on disks that charge differently for a sync and for a byte.
import { expect, test } from 'vitest'
import { BypassChoice } from '../../src/storage/bypass-choice.ts'

const MB_A_SECOND = 1000

interface Disk {
  bytesAMs: number
  syncMs: number
  segmentSyncMs: number
}

const THROTTLED: Disk = { bytesAMs: 125 * MB_A_SECOND, syncMs: 1, segmentSyncMs: 0.3 }
const FAST: Disk = { bytesAMs: 900 * MB_A_SECOND, syncMs: 0.1, segmentSyncMs: 0.6 }
const LARGE = { logs: 6, bytes: 256_000 }
const JAVA = { logs: 12, bytes: 40_000 }

class Shard {
  readonly choice = new BypassChoice()
  nowMs = 0
  isBypassing = false
  changes = 0

  /** Each round syncs `bytes` of each log, and the next follows after `pauseMs`. Returns the part of the time that was spent bypassing. */
  run(disk: Disk, { logs, bytes }: { logs: number; bytes: number }, ms: number, pauseMs = 0): number {
    const { choice } = this
    let bypassingMs = 0
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; ) {
      const copyMs = (logs * bytes) / disk.bytesAMs
      const roundMs = this.isBypassing ? copyMs + logs * disk.segmentSyncMs : 2 * copyMs + disk.syncMs
      if (this.isBypassing) bypassingMs += roundMs + pauseMs
      else choice.onGroup(roundMs)
      for (let i = 0; i < logs; i++) choice.onSynced(bytes, bytes)
      this.nowMs += roundMs + pauseMs
      choice.run(this.nowMs)
      const isBypassing = choice.admits(bytes, this.isBypassing)
      if (isBypassing !== this.isBypassing) this.changes++
      this.isBypassing = isBypassing
    }
    return bypassingMs / ms
  }
}

test('a throttled disk writes large batches once', () => {
  const shard = new Shard()
  expect(shard.run(THROTTLED, LARGE, 5000)).toBeGreaterThan(0.85)
  expect(shard.run(THROTTLED, LARGE, 600_000)).toBeGreaterThan(0.99)
})

test('a throttled disk writes batches of 16 KB once, too, if its syncs are cheap', () => {
  expect(new Shard().run(THROTTLED, { logs: 12, bytes: 70_000 }, 60_000)).toBeGreaterThan(0.9)
})

test('small batches share the sync of the journal, and are not even tried', () => {
  const shard = new Shard()
  shard.run(FAST, JAVA, 60_000)
  expect(shard.changes).toBe(0)
})

test('where syncs cost more than the second copy, trials fail, and get rare', () => {
  const shard = new Shard()
  expect(shard.run(FAST, LARGE, 60_000)).toBeLessThan(0.04)
  expect(shard.changes).toBeGreaterThan(0)
  expect(shard.run(FAST, LARGE, 1_200_000)).toBeLessThan(0.003)
})

test('a journal that keeps up is not bypassed', () => {
  const shard = new Shard()
  shard.run(THROTTLED, LARGE, 60_000, 20)
  expect(shard.changes).toBe(0)
})

test('the bypass ends when the load falls to what the journal takes', () => {
  const shard = new Shard()
  shard.run(THROTTLED, LARGE, 5000)
  expect(shard.isBypassing).toBe(true)
  shard.run(THROTTLED, LARGE, 2000, 40)
  expect(shard.isBypassing).toBe(false)
})

test('a disk that stalls for a second does not make the bypass look good', () => {
  const shard = new Shard()
  shard.run(FAST, JAVA, 5000)
  shard.run({ ...FAST, bytesAMs: 20 * MB_A_SECOND }, JAVA, 1000)
  shard.run(FAST, JAVA, 5000)
  expect(shard.changes).toBe(0)
})
