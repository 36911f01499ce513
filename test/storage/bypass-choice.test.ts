// A shard chooses between journal and bypass on disks that charge differently for an fsync and for a byte.
import { expect, test } from 'vitest'
import { BypassChoice } from '../../src/storage/write/bypass-choice.ts'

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
  /** Logs follow the choice after so long, as they do after a checkpoint. */
  switchMs = 0
  /** The journal writes nothing twice for so long after a switch. */
  undrainedMs = 0
  #changedAtMs = 0
  #agreedAtMs = 0

  /**
   * Each round fsyncs `bytes` of each log, and the next follows after `pauseMs`. Returns the share of the time that was
   * spent bypassing.
   */
  run(disk: Disk, { logs, bytes }: { logs: number; bytes: number }, ms: number, pauseMs = 0): number {
    const { choice } = this
    let bypassingMs = 0
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; ) {
      const copyMs = (logs * bytes) / disk.bytesAMs
      const copies = this.nowMs >= this.#changedAtMs + this.undrainedMs ? 2 : 1
      const roundMs = this.isBypassing ? copyMs + logs * disk.segmentSyncMs : copies * copyMs + disk.syncMs
      if (this.isBypassing) bypassingMs += roundMs + pauseMs
      choice.run(this.nowMs, true)
      for (let i = 0; i < logs; i++) choice.onSynced(bytes, bytes, this.isBypassing)
      if (!this.isBypassing && copies === 2) choice.onDrained(logs * bytes)
      choice.run(this.nowMs + roundMs, false)
      this.nowMs += roundMs + pauseMs
      if (choice.admits(bytes, this.isBypassing) === this.isBypassing) this.#agreedAtMs = this.nowMs
      else if (this.nowMs >= this.#agreedAtMs + this.switchMs) {
        this.isBypassing = !this.isBypassing
        this.changes++
        this.#changedAtMs = this.nowMs
      }
    }
    return bypassingMs / ms
  }
}

test('a throttled disk writes large batches once', () => {
  const shard = new Shard()
  expect(shard.run(THROTTLED, LARGE, 5000)).toBeGreaterThan(0.8)
  expect(shard.run(THROTTLED, LARGE, 600_000)).toBeGreaterThan(0.99)
})

test('a throttled disk writes batches of 16 KB once, too, if its fsyncs are cheap', () => {
  expect(new Shard().run(THROTTLED, { logs: 12, bytes: 70_000 }, 60_000)).toBeGreaterThan(0.9)
})

test('small batches share the fsync of the journal, and are not even tried', () => {
  const shard = new Shard()
  shard.run(THROTTLED, { logs: 12, bytes: 16_000 }, 60_000)
  expect(shard.changes).toBe(0)
})

test('a load is written once from its first moments', () => {
  expect(new Shard().run(THROTTLED, LARGE, 1000)).toBeGreaterThan(0.95)
  expect(new Shard().run(THROTTLED, JAVA, 1000)).toBeGreaterThan(0.85)
})

test('where fsyncs cost more than the second copy, the journal wins within two seconds, and trials get rare', () => {
  const shard = new Shard()
  shard.run(FAST, JAVA, 2000)
  expect(shard.run(FAST, JAVA, 60_000)).toBeLessThan(0.04)
  expect(shard.run(FAST, JAVA, 1_200_000)).toBeLessThan(0.006)
})

test('a much larger load does not wait for the next trial', () => {
  const shard = new Shard()
  shard.run(FAST, JAVA, 60_000)
  expect(shard.run(FAST, { logs: 2, bytes: 2_000_000 }, 1000)).toBeGreaterThan(0.8)
})

test('a disk with time to spare writes large batches once without a trial, and leaves small ones to the journal', () => {
  const [large, small] = [new Shard(), new Shard()]
  large.run(THROTTLED, LARGE, 60_000, 20)
  small.run(THROTTLED, JAVA, 60_000, 20)
  expect([large.changes, small.changes]).toEqual([1, 0])
})

test('a trial is judged only once the logs have switched', () => {
  const shard = new Shard()
  shard.switchMs = 1000
  shard.run(FAST, JAVA, 15_000)
  expect(shard.run(FAST, JAVA, 60_000)).toBeLessThan(0.1)
})

test('a journal that has not begun to drain does not look fast', () => {
  const shard = new Shard()
  shard.undrainedMs = 800
  expect(shard.run(THROTTLED, JAVA, 60_000)).toBeGreaterThan(0.9)
})

test('a pause of the load does not end the bypass', () => {
  const shard = new Shard()
  shard.run(THROTTLED, LARGE, 3000)
  shard.run(THROTTLED, LARGE, 1, 2000)
  expect(shard.run(THROTTLED, LARGE, 3000)).toBeGreaterThanOrEqual(1)
})

test('a trial that a stall of the disk has misled is corrected within seconds', () => {
  const shard = new Shard()
  while (shard.changes < 2) shard.run({ ...THROTTLED, bytesAMs: 20 * MB_A_SECOND }, JAVA, 1)
  expect(shard.run(THROTTLED, JAVA, 1500)).toBe(0)
  expect(shard.run(THROTTLED, JAVA, 10_000)).toBeGreaterThan(0.8)
})

test('a disk that is suddenly throttled does not wait for the next trial', () => {
  const shard = new Shard()
  shard.run(FAST, JAVA, 60_000)
  shard.run(THROTTLED, JAVA, 3000)
  expect(shard.isBypassing).toBe(true)
})

test('on a disk with slow flushes only large batches try the bypass', () => {
  const admittedAfter = (...flushMicros: number[]) => {
    const choice = new BypassChoice()
    for (const micros of flushMicros) choice.onJournalWrite(16_000, micros)
    return [100_000, 256_000].filter((bytes) => choice.admits(bytes, false))
  }
  const slow = new Array(8).fill(5000)
  expect(admittedAfter(...slow)).toEqual([256_000])
  expect(admittedAfter(5000)).toEqual([100_000, 256_000])
  expect(admittedAfter(300, ...slow)).toEqual([100_000, 256_000])
})

test.each([
  { bypassMs: 24, journalMs: 8, share: 0 },
  { bypassMs: 4, journalMs: 2, share: 0 },
  { bypassMs: 8, journalMs: 24, share: 1 },
])('at a fixed rate, $bypassMs ms against $journalMs in the journal give the bypass a share of $share', (given) => {
  const choice = new BypassChoice()
  let bypassingMs = 0
  for (let nowMs = 0; nowMs < 60_000; ) {
    const isBypassing = choice.admits(100_000, true)
    const ms = isBypassing ? given.bypassMs : given.journalMs
    const bytes = ms * 32 * MB_A_SECOND
    choice.onSynced(bytes, 100_000, isBypassing)
    choice.onWaited(ms * 1000)
    if (isBypassing) bypassingMs += ms
    else choice.onDrained(bytes)
    nowMs += ms
    choice.run(nowMs, true)
  }
  expect(Math.abs(bypassingMs / 60_000 - given.share)).toBeLessThan(0.07)
})

test('a much smaller load does not wait for the next trial', () => {
  const shard = new Shard()
  shard.run(FAST, { logs: 2, bytes: 2_000_000 }, 60_000)
  shard.run(FAST, JAVA, 2500)
  expect(shard.isBypassing).toBe(false)
})

test('two ways that are nearly equal do not take turns', () => {
  const shard = new Shard()
  const even = { bytesAMs: 400 * MB_A_SECOND, syncMs: 0, segmentSyncMs: 0.074 }
  let changedAtMs = 0
  while (shard.nowMs < 60_000) {
    const { changes } = shard
    // Either way looks a seventh faster in its first second.
    const speed = shard.nowMs < changedAtMs + 1000 ? 1.15 : 1
    shard.run({ ...even, bytesAMs: even.bytesAMs * speed, segmentSyncMs: even.segmentSyncMs / speed }, JAVA, 1)
    if (shard.changes > changes) changedAtMs = shard.nowMs
  }
  expect(shard.changes).toBeLessThan(8)
})

test('a short burst of large batches pays for no trial', () => {
  const shard = new Shard()
  shard.run(THROTTLED, { logs: 6, bytes: 512_000 }, 8000)
  expect(shard.changes).toBe(1)
})
