// How many bytes a partition needs to be written once, on disks of different kinds.
import { expect, test } from 'vitest'
import { OnceThreshold } from '../../../src/storage/shard-storage/write/once-threshold.ts'

const KIB = 1024
const USUAL = 1024 * KIB
const WRITE_BYTES = 500_000

class Shard {
  readonly threshold: OnceThreshold
  #nowMs = 0
  #writtenBytes = 0
  #onceWrites = 0

  /** The disk's other shards do the same as this one. */
  constructor(fixedBytes: number | null = null, otherShards = 0) {
    this.threshold = new OnceThreshold(fixedBytes, () => ({
      writtenBytes: otherShards * this.#writtenBytes,
      onceWrites: otherShards * this.#onceWrites,
    }))
    this.threshold.run(0)
  }

  /** The journal and its drains use a disk of this speed, for this share of the time. */
  writeInline(ms: number, megabytesPerSecond: number, busyShare = 1, bytes = WRITE_BYTES): number {
    const micros = (2 * bytes) / megabytesPerSecond
    return this.#repeat(ms, micros / busyShare, () => {
      this.threshold.onJournalWrite(bytes, micros)
      this.threshold.onSegmentWrite(bytes)
      this.#writtenBytes += 2 * bytes
    })
  }

  /** One log after the other is written once, with 80 KB. */
  writeOnce(ms: number, megabytesPerSecond: number, fsyncMicros: number): number {
    const micros = 80_000 / megabytesPerSecond + fsyncMicros
    return this.#repeat(ms, micros, () => {
      this.threshold.onSegmentWrite(80_000)
      this.threshold.onWrittenOnce(micros)
      this.#writtenBytes += 80_000
      this.#onceWrites++
    })
  }

  #repeat(ms: number, stepMicros: number, step: () => void): number {
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs;) {
      step()
      this.#nowMs += stepMicros / 1000
      this.threshold.run(this.#nowMs)
    }
    return this.threshold.bytes
  }
}

test.each([
  [125, 30 * KIB],
  [250, 37_500],
  [400, 60_000],
  [1500, USUAL],
])('a busy disk of %i MB/s leads to %i bytes', (speed, bytes) => {
  expect(new Shard().writeInline(600, speed)).toBe(bytes)
})

test('eight shards that share a disk and its time reach the threshold of one that has it alone', () => {
  expect(new Shard(null, 7).writeInline(600, 1500 / 8)).toBe(USUAL)
  const alone = new Shard()
  const sharing = new Shard(null, 7)
  expect(sharing.writeInline(600, 400 / 8)).toBe(alone.writeInline(600, 400))
  expect(sharing.writeOnce(3000, 400 / 8, 8 * 1000)).toBe(alone.writeOnce(3000, 400, 1000))
})

test('a disk with time to spare, one that is busy with small writes, and one that stalls keep the usual threshold', () => {
  expect(new Shard().writeInline(5000, 125, 0.5)).toBe(USUAL)
  expect(new Shard().writeInline(5000, 20, 1, 8000)).toBe(USUAL)
  expect(new Shard().writeInline(2000, 0.5)).toBe(USUAL)
})

test('the threshold stays while writing once is cheap, and is measured anew after half a minute', () => {
  const shard = new Shard()
  shard.writeInline(600, 125)
  expect(shard.writeOnce(29_000, 125, 0)).toBe(30 * KIB)
  expect(shard.writeOnce(2000, 125, 0)).toBe(USUAL)
})

test('fsyncs that turn out to be expensive, as on a spinning disk, raise it', () => {
  const shard = new Shard()
  shard.writeInline(600, 125)
  expect(shard.writeOnce(1600, 125, 8000)).toBe(1_000_000)
  expect(shard.writeInline(20_000, 125)).toBe(1_000_000)
})

test('one window with slow fsyncs does not raise it', () => {
  const shard = new Shard()
  shard.writeInline(500, 125)
  shard.writeOnce(2000, 125, 0)
  expect(Math.max(shard.writeOnce(500, 125, 8000), shard.writeOnce(500, 125, 0))).toBeLessThan(100_000)
})

test('a speed that has expired does not make the fsyncs look expensive', () => {
  const shard = new Shard()
  shard.writeInline(600, 125)
  shard.writeOnce(32_000, 125, 0)
  expect(shard.writeInline(1100, 125)).toBe(30 * KIB)
})

test("an operator's threshold never changes", () => {
  expect(new Shard(200_000).writeInline(5000, 60)).toBe(200_000)
})
