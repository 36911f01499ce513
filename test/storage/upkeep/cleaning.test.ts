// Compaction passes that do not succeed: the log is deleted meanwhile, or the pass fails. And the cleaner's state.
import { setImmediate } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { Segment } from '../../../src/storage/log/segment/segment.ts'
import { Cleaning, type CleaningOptions } from '../../../src/storage/upkeep/cleaning.ts'
import { logOf } from '../log/segmented-log.ts'

function dirtyLog() {
  return logOf(
    {
      cleanupPolicy: { compact: true, delete: false },
      minCompactionLagMs: 0,
      minCleanableDirtyRatio: 0,
      maxCompactionLagMs: Number.POSITIVE_INFINITY,
    },
    [
      [1000, 1],
      [1000, 1],
    ],
  )
}

test.each([
  ['while its pass waits for a checkpoint', false],
  ['while its pass drains it', true],
])('a log that is deleted %s does not wait for that checkpoint', async (_moment, isDraining) => {
  const log = dirtyLog()
  let checkpoints = 0
  let drained = () => {}
  const draining = new Promise<void>((resolve) => {
    drained = resolve
  })
  const options = {
    logs: () => new Set([log]),
    time: { expiryMs: () => 1, doubtMs: () => 0, stampOlderThan: (ageMs: number) => 1 - ageMs },
    isEnabled: true,
    backoffMs: 0,
    drainer: { drainTo: () => (isDraining ? draining : Promise.resolve()) },
    // The checkpoint waits for the directory of the next topic of that name, which waits for this log to leave.
    checkpoint: () => new Promise<void>(() => checkpoints++),
    retentionHolds: { refreshOffsets: async () => undefined },
    onFailure: (error: Error) => expect.unreachable(error.message),
    wake: () => undefined,
  }
  const cleaning = new Cleaning(options as unknown as CleaningOptions)
  cleaning.open(0)
  cleaning.run(1)
  await Promise.resolve()
  expect(checkpoints).toBe(isDraining ? 0 : 1)
  const left = cleaning.leave(log)
  drained()
  await left
})

test('a log whose passes fail is checked for damage once, and marked uncleanable after some retries', async () => {
  const log = dirtyLog()
  log.checkpoint.onRowTaken(1, log.endOffset, false)
  log.checkpoint.onRowDurable(false)
  const done = async () => undefined
  const nothing = () => undefined
  const clean = vi.fn(() => Promise.reject(new Error('out of memory')))
  const suspect = vi.fn()
  const options = {
    logs: () => new Set([log]),
    time: { expiryMs: () => 1, doubtMs: () => 0, stampOlderThan: (ageMs: number) => 1 - ageMs },
    isEnabled: true,
    backoffMs: 0,
    drainer: { drainTo: done },
    checkpoint: done,
    retentionHolds: { refreshOffsets: done },
    clean,
    suspect,
    areAllInSync: () => true,
    log: { error: nothing },
    wake: nothing,
    onFailure: (error: Error) => expect.unreachable(error.message),
  }
  const cleaning = new Cleaning(options as unknown as CleaningOptions)
  cleaning.open(0)
  const history: number[][] = []
  for (const nowMs of [1, 2, 30_001, 90_001, 210_001, 3_000_000]) {
    cleaning.run(nowMs)
    await setImmediate()
    cleaning.run(nowMs)
    history.push([clean.mock.calls.length, cleaning.state(0).logsSetAside])
  }
  expect(history).toEqual([
    [1, 0],
    [1, 0],
    [2, 0],
    [3, 0],
    [4, 1],
    [4, 1],
  ])
  expect(suspect.mock.calls).toEqual([[log]])
})

test('a pass whose segments are truncated under it ends quietly', async () => {
  const log = dirtyLog()
  log.checkpoint.onRowTaken(1, log.endOffset, false)
  log.checkpoint.onRowDurable(false)
  const done = async () => undefined
  const complaints: string[] = []
  const clean = vi.fn(async () => {
    const { identity, baseOffset } = log.active
    vi.spyOn(log, 'drainedOffset', 'get').mockImplementation(() => log.endOffset)
    log.truncateTo(baseOffset, new Segment(identity, baseOffset, 0), null)
    throw new Error('no batch at 3001')
  })
  const options = {
    logs: () => new Set([log]),
    time: { expiryMs: () => 1, doubtMs: () => 0, stampOlderThan: (ageMs: number) => 1 - ageMs },
    isEnabled: true,
    backoffMs: 0,
    drainer: { drainTo: done },
    checkpoint: done,
    retentionHolds: { refreshOffsets: done },
    clean,
    suspect: () => complaints.push('suspected'),
    areAllInSync: () => true,
    log: { error: (_: object, line: string) => complaints.push(line) },
    wake: done,
    onFailure: (error: Error) => complaints.push(error.message),
  }
  const cleaning = new Cleaning(options as unknown as CleaningOptions)
  cleaning.open(0)
  cleaning.run(1)
  await setImmediate()
  await expect(clean.mock.results[0]!.value).rejects.toThrow('no batch at 3001')
  expect(complaints).toEqual([])
})

test('the time since the last scan grows while the shard does not tick', () => {
  const options = {
    logs: () => new Set(),
    time: { expiryMs: () => 1, doubtMs: () => 0, stampOlderThan: (ageMs: number) => 1 - ageMs },
    isEnabled: true,
    backoffMs: 10,
  }
  const cleaning = new Cleaning(options as unknown as CleaningOptions)
  cleaning.open(1000)
  expect(cleaning.state(1005).idleMs).toBe(5)
  cleaning.run(1010)
  expect(cleaning.state(31_010).idleMs).toBe(30_000)
})
