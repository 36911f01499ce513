import { closeSync, constants, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { constants as osConstants, tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import {
  DISK_QUIET,
  DISK_RING_WRITTEN,
  DISK_WAIT,
  RING_BYTES_MAX,
  RING_IN_FLIGHT,
  RING_REJECTED,
  RING_SYNCED,
  RING_WRITTEN,
} from '../../../src/base/native/contract.ts'
import { loadAddon, loadNative } from '../../../src/base/native/load.ts'
import { seededIntegers } from '../../kit/random.ts'
import { SmallShard } from './small-shard.ts'

const { DiskRing } = loadAddon()
const folder = mkdtempSync(join(tmpdir(), 'millrace-ring-'))
afterAll(() => rmSync(folder, { recursive: true }))

/** A container may forbid it. */
function isForbidden(): boolean {
  try {
    new DiskRing([], -1).close()
    return false
  } catch (error) {
    expect(['EPERM', 'ENOSYS']).toContain((error as NodeJS.ErrnoException).code)
    return true
  }
}

function open(doorbell = -1) {
  const random = seededIntegers(7)
  const arenas = [0, 1].map(() => Uint8Array.from({ length: 1 << 17 }, () => random(256)))
  const path = join(folder, 'file')
  writeFileSync(path, Buffer.alloc(1 << 18))
  const ring = new DiskRing(arenas, doorbell)
  const descriptor = openSync(path, constants.O_RDWR | constants.O_DIRECT)
  return {
    ring,
    path,
    descriptor,
    submit: (position: number, slices: number[][], flags = 0, to = descriptor) =>
      ring.submit(to, position, Int32Array.from(slices.flat()), slices.length, flags),
    bytes: (slices: number[][]) =>
      Buffer.concat(slices.map(([arena, offset, length]) => arenas[arena!]!.subarray(offset, offset! + length!))),
    async ended(): Promise<number> {
      for (;;) {
        const status = ring.poll()
        if (status !== RING_IN_FLIGHT && status !== RING_WRITTEN) return status
        await new Promise(setImmediate)
      }
    },
    close() {
      ring.close()
      closeSync(descriptor)
    },
  }
}

describe.skipIf(isForbidden())('disk ring', () => {
  test('writes are gathered, padded with zeros and fsynced, one after the other', async () => {
    const disk = open()
    const writes = [
      [
        [0, 1, 5000],
        [1, 0, 0],
        [1, 3, 200],
      ],
      [[1, 17, 4096]],
      [
        [0, 0, RING_BYTES_MAX - 1],
        [1, 9, 1],
      ],
    ]
    const expected = Buffer.alloc(1 << 18)
    let position = 4096
    for (const slices of writes) {
      disk.submit(position, slices)
      expect(await disk.ended()).toBe(RING_SYNCED)
      disk.bytes(slices).copy(expected, position)
      position += RING_BYTES_MAX
    }
    expect(readFileSync(disk.path).equals(expected)).toBe(true)
    disk.close()
  })

  test('any mix of blocking, quiet and plain writes comes out right', async () => {
    const disk = open()
    const expected = Buffer.alloc(1 << 18)
    for (let at = 0; at < 60; at++) {
      const slices = [[at % 2, 100 * at, 1 + at]]
      disk.submit(4096 * at, slices, [DISK_WAIT, 0, DISK_WAIT | DISK_RING_WRITTEN, DISK_QUIET][at % 4])
      expect(await disk.ended()).toBe(RING_SYNCED)
      disk.bytes(slices).copy(expected, 4096 * at)
    }
    expect(readFileSync(disk.path).equals(expected)).toBe(true)
    disk.close()
  })

  test('rejects invalid writes and a second one in flight, and accepts the next', async () => {
    const disk = open()
    const fits = [[0, 0, 100]]
    const rejected: [number, number[][], number][] = [
      [512, fits, 0],
      [-4096, fits, 0],
      [Number.NaN, fits, 0],
      [0, [], 0],
      [0, [[0, 0, RING_BYTES_MAX + 1]], 0],
      [0, [[2, 0, 1]], 0],
      [0, [[0, (1 << 17) - 1, 2]], 0],
      [0, fits, 1],
    ]
    for (const [position, slices, flags] of rejected) {
      expect(() => disk.submit(position, slices, flags), `${position} ${slices} ${flags}`).toThrow(RangeError)
    }
    disk.submit(0, fits)
    expect(() => disk.submit(0, fits)).toThrow('in flight')
    expect(await disk.ended()).toBe(RING_SYNCED)
    disk.submit(0, fits)
    disk.close()
    disk.ring.close()
    expect(() => disk.submit(0, fits)).toThrow('closed')
  })

  test('a failed write reports its errno, one to a full disk must be repeated, and neither affects the next', async () => {
    const disk = open()
    const slices = [[0, 0, 100]]
    const readOnly = openSync(disk.path, 'r')
    const full = openSync('/dev/full', 'w')
    const nul = openSync('/dev/null', 'w')
    for (let round = 0; round < 20; round++) {
      disk.submit(0, slices, 0, readOnly)
      expect(await disk.ended()).toBe(-osConstants.errno.EBADF)
      disk.submit(0, slices, DISK_RING_WRITTEN, full)
      expect(await disk.ended()).toBe(RING_REJECTED)
      // The write succeeds, but /dev/null cannot be fsynced.
      disk.submit(0, slices, round % 2 === 0 ? DISK_RING_WRITTEN : 0, nul)
      expect(await disk.ended()).toBe(-osConstants.errno.EINVAL)
      disk.submit(0, slices)
      expect(await disk.ended()).toBe(RING_SYNCED)
    }
    for (const descriptor of [readOnly, full, nul]) closeSync(descriptor)
    disk.close()
  })

  test('the doorbell rings when fsynced or failed, and when written if that is requested', async () => {
    const shard = new SmallShard(loadNative())
    const disk = open(shard.reactor.doorbell)
    const seen: number[] = []
    shard.onTick = () => seen.push(disk.ring.poll())
    const slices = [[0, 0, 100]]
    disk.submit(0, slices)
    await shard.until(() => seen.length > 0)
    expect(seen.splice(0)).toEqual([RING_SYNCED])
    disk.submit(0, slices, DISK_RING_WRITTEN)
    await shard.until(() => seen.at(-1) === RING_SYNCED)
    // Both may have happened by the first tick.
    expect(seen.splice(0).filter((status) => status !== RING_WRITTEN)).toEqual([RING_SYNCED])
    disk.submit(0, slices, 0, 1_000_000)
    await shard.until(() => seen.length > 0)
    expect(seen).toEqual([-osConstants.errno.EBADF])
    shard.closeAll()
    disk.close()
  })
})
