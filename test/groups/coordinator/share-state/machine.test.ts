import { expect, test } from 'vitest'
import { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import { readState } from '../../../../src/groups/coordinator/share/state-apis.ts'
import { readRecord } from '../../../../src/groups/coordinator/share/state-records.ts'
import { Random } from '../../../kit/random.ts'
import { INTERVAL_MS, JOBS, range, Stage } from './harness.ts'

const { None, InvalidRequest, FencedLeaderEpoch, FencedStateEpoch, CoordinatorNotAvailable } = ErrorCode

const typesOf = ({ log, logStart }: Stage) => log.slice(logStart).map(({ key, value }) => readRecord(key, value)!.type)

test('a share partition must be initialized, in a topic that has it', () => {
  const stage = new Stage()
  expect([stage.read(0)!.errorCode, stage.write(0, []), stage.delete(0)]).toEqual([
    InvalidRequest,
    InvalidRequest,
    None,
  ])
  expect(stage.summary(0)).toMatchObject({ errorCode: None, startOffset: -1, deliveryCompleteCount: -1, stateEpoch: 0 })
  expect([stage.initialize(-1), stage.initialize(2000)]).toEqual([InvalidRequest, ErrorCode.UnknownTopicOrPartition])
  expect(stage.log).toEqual([])
  expect([stage.initialize(0, 3, -1), stage.initialize(1, 3, 70)]).toEqual([None, None])
  expect(stage.summary(0)).toMatchObject({ startOffset: -1, deliveryCompleteCount: -1, stateEpoch: 3 })
  expect(stage.summary(1)).toMatchObject({ startOffset: 70, deliveryCompleteCount: 0 })
  expect(stage.write(1, [range(80, 79)])).toBe(InvalidRequest)
})

test('only a read raises the leader epoch, and only an initialization the state epoch', () => {
  const stage = new Stage()
  stage.initialize(0, 3)
  stage.read(0, 5)
  expect(stage.write(0, [range(1, 1)], { leaderEpoch: 9, stateEpoch: 9 })).toBe(None)
  for (const each of [stage, stage.reloaded()]) {
    expect(each.write(0, [], { leaderEpoch: 5, stateEpoch: 3 })).toBe(None)
    expect(each.write(0, [], { leaderEpoch: 4, stateEpoch: 3 })).toBe(FencedLeaderEpoch)
    expect(each.read(0, 4)!.errorCode).toBe(FencedLeaderEpoch)
    expect([each.initialize(0, 2), each.initialize(0, 4, 50)]).toEqual([FencedStateEpoch, None])
    expect(each.write(0, [], { leaderEpoch: 5, stateEpoch: 3 })).toBe(FencedStateEpoch)
    expect(each.read(0, 4)!.errorCode).toBe(FencedLeaderEpoch)
    expect(each.read(0, 5)).toMatchObject({ stateEpoch: 4, startOffset: 50, stateBatches: [] })
  }
})

test('a late write does not move the start offset back over records that are settled', () => {
  const stage = new Stage()
  stage.initialize(0)
  stage.write(0, [range(0, 9), range(12, 12)], { startOffset: 10, deliveryCompleteCount: 1 })
  stage.write(0, [range(0, 4)], { startOffset: 5, deliveryCompleteCount: 0 })
  expect(stage.reloaded().read(0)).toMatchObject({ startOffset: 10, stateBatches: [range(12, 12)] })
  expect(stage.summary(0)).toMatchObject({ deliveryCompleteCount: 1 })
})

test('responses wait for the commit, and the writes that arrive meanwhile share a batch', () => {
  const stage = new Stage()
  for (const partition of [0, 1, 2]) stage.initialize(partition)
  stage.commitsAtOnce = false
  const writes = [0, 1, 2].map((partition) => stage.beginWrite(partition, [range(1, 1)]))
  const read = stage.call(readState, { partition: 2, leaderEpoch: -1, fromOffset: -1, logEpoch: -1, logEpochEnd: -1 })
  const errors = () => [...writes, read].map((result) => result()?.errorCode)
  stage.settle()
  expect(errors()).toEqual([None, undefined, undefined, undefined])
  expect(stage.inFlight.map(({ records }) => records.length)).toEqual([2])
  stage.settle()
  expect(errors()).toEqual([None, None, None, None])
})

test.each([ErrorCode.NotEnoughReplicas, ErrorCode.RequestTimedOut])(
  'after an append fails with %i, nothing is served or pruned until the log has it once',
  (error) => {
    const stage = new Stage()
    stage.initialize(0)
    stage.commitsAtOnce = false
    const write = stage.beginWrite(0, [range(1, 1)])
    stage.settle(error)
    const errors = [write()!.errorCode, stage.write(0, [range(2, 2)]), stage.read(0)!.errorCode]
    expect(errors).toEqual([CoordinatorNotAvailable, CoordinatorNotAvailable, CoordinatorNotAvailable])
    stage.commitsAtOnce = true
    stage.pass(INTERVAL_MS)
    expect(typesOf(stage)).toEqual(['snapshot', 'update'])
    expect(stage.read(0)).toMatchObject({ errorCode: None, stateBatches: [range(1, 1)] })
  },
)

test('loaded records that the ISR may lack are not served before they are committed', () => {
  const before = new Stage()
  before.initialize(0)
  const stage = new Stage({}, { log: before.log, isCommitted: false })
  stage.commitsAtOnce = false
  const read = stage.call(readState, { partition: 0, leaderEpoch: -1, fromOffset: -1, logEpoch: -1, logEpochEnd: -1 })
  expect(read()).toBe(undefined)
  stage.settle()
  expect(read()).toMatchObject({ errorCode: None, startOffset: 0 })
})

test('a snapshot follows the set number of updates, and idle states get one until the log is quiet', () => {
  const stage = new Stage({ updatesPerSnapshot: 2 })
  for (const partition of [0, 1]) stage.initialize(partition)
  for (let offset = 1; offset <= 4; offset++) stage.write(0, [range(offset, offset)])
  expect(typesOf(stage)).toEqual(['snapshot', 'snapshot', 'update', 'update', 'snapshot', 'update'])
  for (let round = 0; round < 4; round++) stage.pass(INTERVAL_MS)
  expect([stage.logStart, typesOf(stage)]).toEqual([6, ['snapshot', 'snapshot']])
})

test('the log is not pruned up to a snapshot that is still in flight', () => {
  const stage = new Stage({ updatesPerSnapshot: 0, snapshotIntervalMs: 9 * INTERVAL_MS })
  stage.initialize(0)
  stage.commitsAtOnce = false
  stage.write(0, [range(1, 1)])
  stage.pass(INTERVAL_MS)
  expect(stage.logStart).toBe(0)
  stage.settle()
  expect(stage.logStart).toBe(1)
})

test('a deleted topic leaves tombstones, also if the coordinator missed the deletion, and then nothing', () => {
  const stage = new Stage()
  for (const partition of [0, 1]) stage.initialize(partition)
  const missed = stage.reloaded()
  for (const each of [stage, missed]) each.partitionCounts.clear()
  stage.step({ type: 'metadata', grownTopicIds: [], deletedTopicIds: [JOBS] })
  expect(typesOf(stage)).toEqual(['snapshot', 'snapshot', 'tombstone', 'tombstone'])
  for (const each of [stage, missed]) {
    for (const _ of [1, 2]) each.pass(INTERVAL_MS)
    expect([each.logStart, typesOf(each), each.memory.heldBytes]).toEqual([4, [], 0])
  }
})

test('a state of many batches is read in pages, and stored anew so that every prefix of the pruned log has it', () => {
  const stage = new Stage({ batchBytesMax: 100_000 })
  stage.pass(7)
  stage.initialize(0, 3)
  const ranges = Array.from({ length: 10_000 }, (_, i) => ({ ...range(2 * i, 2 * i, 0), retryAtMs: 1e12 + i }))
  expect(stage.write(0, ranges)).toBe(None)
  const first = stage.read(0, -1, 0)!
  const second = stage.read(0, -1, first.nextOffset)!
  expect([[...first.stateBatches, ...second.stateBatches], second.nextOffset]).toEqual([ranges, -1])
  for (let i = 0; i < 100; i++) stage.write(0, [])
  const end = stage.log.length
  for (const _ of [1, 2]) stage.pass(INTERVAL_MS)
  expect([stage.logStart, typesOf(stage)]).toEqual([end, Array(4).fill('update')])
  expect(stage.log.every(({ value }) => value!.length < 100_000)).toBe(true)
  for (const loaded of [stage.reloaded(end + 1, 0), stage.reloaded()]) {
    expect(loaded.read(0)!.stateBatches).toEqual(ranges)
    expect(loaded.read(0, -1, 0)).toMatchObject({ stateEpoch: 3, createdMs: 7 })
  }
})

test('a reset while a large state is stored anew brings none of its ranges back', () => {
  const stage = new Stage()
  stage.initialize(0)
  stage.write(
    0,
    Array.from({ length: 60_000 }, (_, i) => range(2 * i, 2 * i)),
  )
  for (let i = 0; i < 600; i++) stage.write(0, [])
  stage.commitsAtOnce = false
  stage.pass(INTERVAL_MS)
  expect(stage.inFlight).toHaveLength(1)
  stage.commitsAtOnce = true
  stage.initialize(0, 2)
  expect(stage.reloaded().read(0)).toMatchObject({ stateEpoch: 2, stateBatches: [] })
})

test('a leader with the state of a deleted group cannot write into that of its successor', () => {
  const stage = new Stage()
  stage.initialize(0, 5)
  const { createdMs } = stage.read(0, 0, 0)!
  stage.delete(0)
  stage.pass(1)
  stage.initialize(0, 1)
  expect(stage.reloaded().write(0, [], { stateEpoch: 5, createdMs, startOffset: 99 })).toBe(FencedStateEpoch)
})

test('the summary has the pace of the start offset', () => {
  const stage = new Stage()
  stage.initialize(0)
  for (const startOffset of [1000, 1010, 1020]) {
    stage.pass(1000)
    stage.write(0, [], { startOffset })
  }
  expect(stage.summary(0)!.recordsPerHour).toBe(36_000)
})

test('at the memory limit new states are rejected, and existing ones go on', () => {
  const stage = new Stage({}, { bytesMax: 1 << 20 })
  let count = 0
  while (stage.initialize(count) === None) count++
  expect(stage.initialize(count)).toBe(CoordinatorNotAvailable)
  let offset = 1
  while (stage.write(0, [range(offset, offset)]) === None) offset += 2
  expect(offset).toBeGreaterThan(1000)
  expect(stage.memory.heldBytes).toBeLessThanOrEqual(1 << 20)
  expect(stage.write(0, [range(0, offset)], { startOffset: offset + 1 })).toBe(None)
})

test.each([1, 2, 3])('every prefix of the log loads what was served, whatever was pruned, seed %i', (seed) => {
  const random = new Random(seed)
  const stage = new Stage({ updatesPerSnapshot: 5 })
  // The pace is not stored.
  const viewOf = (each: Stage) =>
    [0, 1, 2].map((partition) => [each.read(partition), { ...each.summary(partition), recordsPerHour: 0 }])
  let view = viewOf(stage)
  for (let round = 0; round < 200; round++) {
    const partition = random.below(3)
    const offset = round + random.below(20)
    const end = stage.log.length
    const batch = range(offset, offset + random.below(6), random.oneOf([0, 2, 4]), random.below(3))
    if (random.chance(15)) {
      const { logStart } = stage
      stage.pass(INTERVAL_MS)
      for (let at = end; at < stage.log.length; at++) expect(viewOf(stage.reloaded(at, logStart))).toEqual(view)
    } else if (random.chance(10)) stage.initialize(partition, round, round)
    else if (random.chance(30)) stage.delete(partition)
    else if (random.chance(8)) stage.read(partition, round)
    else stage.write(partition, [batch], { startOffset: random.oneOf([-1, round]), deliveryCompleteCount: round })
    view = viewOf(stage)
    const loaded = stage.reloaded()
    expect([viewOf(loaded), loaded.memory.heldBytes]).toEqual([view, stage.memory.heldBytes])
  }
  expect(stage.logStart).toBeGreaterThan(50)
})

test('a state forgets what lies behind the end of its epoch in a new leader’s log, also after a load', () => {
  const stage = new Stage()
  stage.leaderEpoch = 3
  stage.initialize(0, 1, 10)
  expect(stage.read(0, -1, 0)).toMatchObject({ logEpoch: 3 })
  stage.read(0, 4)
  stage.write(0, [range(12, 13), range(15, 30)])

  // A leader that has asked before the epoch changed knows nothing about it.
  expect(stage.read(0, 5, 0, { logEpoch: 3, logEpochEnd: 0 })!.errorCode).toBe(FencedStateEpoch)
  const kept = [range(12, 13), range(15, 19)]
  expect(stage.read(0, 5, 0, { logEpoch: 4, logEpochEnd: 20 })).toMatchObject({ startOffset: 10, stateBatches: kept })
  expect(stage.reloaded().read(0, -1, 0)).toMatchObject({ startOffset: 10, stateBatches: kept, logEpoch: 5 })

  expect(stage.read(0, 6, 0, { logEpoch: 5, logEpochEnd: 7 })).toMatchObject({ startOffset: 7, stateBatches: [] })
  expect(stage.reloaded().summary(0)).toMatchObject({ startOffset: 7, stateEpoch: 1, deliveryCompleteCount: 0 })
})
