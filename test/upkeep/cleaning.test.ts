// A compaction pass over a log that is deleted meanwhile.
import { expect, test } from 'vitest'
import { Cleaning, type CleaningOptions } from '../../src/upkeep/cleaning.ts'
import { logOf } from '../log/segmented-log.ts'

test.each([
  ['while its pass waits for a checkpoint', false],
  ['while its pass drains it', true],
])('a log that is deleted %s does not wait for that checkpoint', async (_moment, isDraining) => {
  const log = logOf(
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
  let checkpoints = 0
  let drained = () => {}
  const draining = new Promise<void>((resolve) => {
    drained = resolve
  })
  const options = {
    logs: () => new Set([log]),
    guard: { now: () => 1 },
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
  cleaning.run(1, 1)
  await Promise.resolve()
  expect(checkpoints).toBe(isDraining ? 0 : 1)
  const left = cleaning.leave(log)
  drained()
  await left
})
