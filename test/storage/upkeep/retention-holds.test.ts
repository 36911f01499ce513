// Retention holds fetch committed offsets from fake coordinators.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { Counters, createCountersMemory } from '../../../src/base/observe/counters.ts'
import { createLog } from '../../../src/base/observe/log.ts'
import type { OffsetFetchRequest, OffsetFetchResponse } from '../../../src/base/wire/generated/09-offset-fetch.ts'
import type { CoordinatorCalls, CoordinatorResult } from '../../../src/groups/coordinator/coordinator-calls.ts'
import { RetentionHolds } from '../../../src/storage/upkeep/retention-holds.ts'
import { logOf, NEVER } from '../log/segmented-log.ts'

/**
 * The committed offset of each group, for every partition. With null the coordinator returns an error, and with
 * undefined it never responds.
 */
function stage(committed: Record<string, number | null | undefined>, shareStarts: Record<string, number | null> = {}) {
  const requested: string[] = []
  const send = (_codec: unknown, groupId: string, request: OffsetFetchRequest) => {
    requested.push(groupId)
    const committedOffset = committed[groupId]
    if (committedOffset === undefined) return new Promise(() => undefined)
    const topics = request.groups[0]!.topics!.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, committedOffset, errorCode: 0 })),
    }))
    const success = { response: { groups: [{ groupId, topics }] } as unknown as OffsetFetchResponse, error: null }
    const none = { response: null, error: ErrorCode.CoordinatorLoadInProgress }
    return Promise.resolve<CoordinatorResult<OffsetFetchResponse>>(committedOffset === null ? none : success)
  }
  const logs = [['a', 'b'], ['b'], []].map((groups) => {
    const log = logOf({ retentionHold: { groups, unlimitedGroups: [], bytes: NEVER, ms: NEVER } }, [[100, 1000]])
    log.holdForGroups(groups.length > 0)
    return log
  })
  const holds = new RetentionHolds({
    logs: () => new Set(logs.slice(0, 2)),
    groups: { send } as unknown as CoordinatorCalls,
    shareStartOf: async ({ groupId }) => (groupId in shareStarts ? shareStarts[groupId]! : -1),
    counters: new Counters(createCountersMemory(1), 0),
    log: createLog({ level: 'fatal', thread: 'test' }),
  })
  const readOffsets = () => logs.map(({ retentionHold }) => retentionHold?.readOffset)
  return { requested, logs, holds, readOffsets }
}

test('the slowest group counts, and each group gets one request', async () => {
  const committed = { a: 7, b: 9 }
  const { requested, logs, holds, readOffsets } = stage(committed)
  await holds.refreshOffsets(logs)
  expect([readOffsets(), requested]).toEqual([
    [7, 9, undefined],
    ['a', 'b'],
  ])
  // Nothing is committed, or no longer.
  committed.b = -1
  await holds.refreshOffsets(logs)
  expect(readOffsets()).toEqual([0, 0, undefined])
})

test('an unavailable coordinator leaves the last known offset', async () => {
  const committed: Record<string, number | null> = { a: null, b: 9 }
  const { logs, holds, readOffsets } = stage(committed)
  await holds.refreshOffsets(logs)
  expect(readOffsets()).toEqual([0, 9, undefined])
  committed.a = 5
  await holds.refreshOffsets(logs)
  committed.a = null
  committed.b = 3
  await holds.refreshOffsets(logs)
  expect(readOffsets()).toEqual([5, 3, undefined])
})

test('closing the shard ends the wait for a coordinator', async () => {
  const { logs, holds, readOffsets } = stage({ b: 9 })
  const refreshing = holds.refreshOffsets(logs)
  holds.close()
  await refreshing
  await holds.refreshOffsets(logs)
  expect(readOffsets()).toEqual([0, 0, undefined])
})

test('a share group holds from its start offset on, which stays while its coordinator does not respond', async () => {
  const shareStarts = { b: 9 as number | null }
  const { logs, holds, readOffsets } = stage({ a: 7, b: -1 }, shareStarts)
  for (const _ of [1, 2]) {
    await holds.refreshOffsets(logs)
    expect(readOffsets()).toEqual([7, 9, undefined])
    shareStarts.b = null
  }
})
