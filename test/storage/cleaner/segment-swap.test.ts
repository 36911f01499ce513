// A cleaned segment replaces three others, and the power is cut at every operation of the swap and of the recovery
// after it. The log is always the old one or the new one.
import { expect, test } from 'vitest'
import type { Disk } from '../../../src/base/lib/env.ts'
import { CleanedSegment } from '../../../src/storage/cleaner/cleaned-segment.ts'
import {
  cleanedPath,
  commitSwap,
  finishSwap,
  forgetMerges,
  recoverSwaps,
  wasMerged,
} from '../../../src/storage/cleaner/segment-swap.ts'
import { segmentPath } from '../../../src/storage/log/segment/segment.ts'
import { FakeDisk, untilCut } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { seededRandom } from '../../kit/random.ts'

const DIRECTORY = 'data/t-0'
const OLD = { 0: 'zero', 10: 'ten', 20: 'twenty', 30: 'thirty' }
const SWAP = { baseOffset: 0, endOffset: 30 }

async function write(disk: Disk, path: string, text: string): Promise<void> {
  const file = await disk.open(path, 'write')
  await file.write(Buffer.from(text), 0)
  await file.sync()
  await file.close()
}

async function diskWithLog(): Promise<FakeDisk> {
  const disk = new FakeDisk()
  for (const [base, text] of Object.entries(OLD)) {
    await write(disk, segmentPath(DIRECTORY, Number(base), 'log'), text)
    await write(disk, segmentPath(DIRECTORY, Number(base), 'index'), `index of ${text}`)
  }
  await disk.syncDirectory(DIRECTORY)
  return disk
}

/** The contents of the files, by name. */
function filesOf(disk: FakeDisk): Record<string, string> {
  const names = [...disk.names.keys()].sort()
  return Object.fromEntries(
    names.map((path) => [path.replace(/^.*\/0*(?=\d)/, ''), Buffer.from(disk.bytesOf(path)).toString()]),
  )
}

test('a crash leaves the old segments or the new one, never a mixture', async () => {
  const seen = { old: 0, new: 0 }
  for (let cutAfter = 0, isWhole = false; !isWhole; cutAfter++) {
    for (let seed = 0; seed < 20; seed++) {
      const random = seededRandom(cutAfter * 100 + seed)
      let disk = await diskWithLog()
      let isDecided = false
      disk.operationsLeft = cutAfter
      isWhole = await untilCut(async () => {
        await write(disk, cleanedPath(DIRECTORY, 0, 'log'), 'new')
        await write(disk, cleanedPath(DIRECTORY, 0, 'index'), 'index of new')
        await commitSwap(disk, DIRECTORY, SWAP)
        isDecided = true
        await finishSwap(disk, DIRECTORY, SWAP, [0, 10, 20])
      })
      for (let start = 0; start < 3; start++) {
        disk = disk.afterPowerCut(random)
        if (start < 2) disk.operationsLeft = random() % 25
        await untilCut(async () => recoverSwaps(disk, DIRECTORY, await disk.list(DIRECTORY)))
      }
      const merged = await Promise.all([0, 10, 20, 30].map((base) => wasMerged(disk, DIRECTORY, base)))
      await forgetMerges(disk, DIRECTORY)
      const files = filesOf(disk)
      const isNew = files['0.log'] === 'new'
      seen[isNew ? 'new' : 'old']++
      if (isDecided) expect(isNew, `cut after ${cutAfter}, seed ${seed}`).toBe(true)
      // A start can tell the segments that were merged from one that is lost.
      expect(merged).toEqual([false, isNew, isNew, false])
      const logs = Object.fromEntries(Object.entries(files).filter(([name]) => !name.endsWith('index')))
      expect(logs).toEqual(
        isNew
          ? { '0.log': 'new', '30.log': 'thirty' }
          : { '0.log': 'zero', '10.log': 'ten', '20.log': 'twenty', '30.log': 'thirty' },
      )
      // An index belongs to its log file, or is missing and will be rebuilt.
      if (files['0.index'] !== undefined) expect(files['0.index']).toBe(isNew ? 'index of new' : 'index of zero')
    }
  }
  expect(Math.min(seen.old, seen.new)).toBeGreaterThan(100)
})

test('a cleaned segment that exceeds the largest segment size replaces nothing', () => {
  const identity = { topic: 't', topicId: 'AAAAAAAAAAAAAAAAAAAAEQ', partition: 0, directory: DIRECTORY }
  const cleaned = new CleanedSegment(new FakeDisk(), identity, 0, 4096, 4096, null)
  const batch = batchOf(['v'])
  cleaned.segment.appendedBytes = 2 ** 31 - 1 - batch.length
  cleaned.append(batch, false)
  expect(cleaned.isTooLong).toBe(false)
  cleaned.append(batch, false)
  expect(cleaned.isTooLong).toBe(true)
})
