// A node of a cluster starts, and hears the controller's time or does not.
import { expect, onTestFinished, test } from 'vitest'
import { shiftOf } from '../../../../src/base/lib/clock-steps.ts'
import { createTimeMemory, NodeTime } from '../../../../src/base/lib/node-time.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/base/lib/units.ts'
import { TimeKeeper } from '../../../../src/server/broker/time/time-keeper.ts'
import { FakeDisk } from '../../../cluster/raft/fake-disk.ts'

/** An arbitrary wall-clock time. */
const T = 1_700_000_000_000
const SETTINGS = {
  cluster: {},
  'millrace.retention.clock.jump.max.ms': HOUR_MS,
  'log.retention.check.interval.ms': MINUTE_MS,
}

async function start(disk: FakeDisk, wallMs: number) {
  let passedMs = 0
  let jumpedMs = 0
  const clock = { nowMs: () => 17 + passedMs, wallMs: () => wallMs + jumpedMs + passedMs, sleep: async () => {} }
  const time = new NodeTime(clock, createTimeMemory())
  const warnings: unknown[] = []
  const log = { info() {}, warn: (line: unknown) => warnings.push(line), error() {} }
  const keeper = await TimeKeeper.open(disk, '', time, SETTINGS as never, log as never)
  onTestFinished(() => keeper.close())
  return { time, keeper, warnings, pass: (ms: number) => (passedMs += ms), jump: (ms: number) => (jumpedMs += ms) }
}

async function diskOfRunThatEndedAt(wallMs: number): Promise<FakeDisk> {
  const disk = new FakeDisk()
  const { keeper } = await start(disk, wallMs)
  keeper.onClusterTime(wallMs, null)
  keeper.look()
  await keeper.close()
  return disk
}

test.each([
  ['that was down', () => diskOfRunThatEndedAt(T - MINUTE_MS)],
  ['with a new disk', async () => new FakeDisk()],
])('a node %s shares the doubt of a cluster whose clocks have all jumped', async (_, diskOf) => {
  const { time, keeper } = await start(await diskOf(), T + 30 * DAY_MS)
  expect(keeper.witnessedMs).toBeNull()
  keeper.onClusterTime(T + 30 * DAY_MS, T)
  expect([time.expiryMs(), time.stampMs(), keeper.witnessedMs]).toEqual([T, T + 30 * DAY_MS, T])
})

test('a node that was down for years takes that from the others, and its retention waits all the same', async () => {
  const { time, keeper } = await start(await diskOfRunThatEndedAt(T - 800 * DAY_MS), T)
  keeper.onClusterTime(T, T)
  expect([time.trustedMs(), time.isCorrected]).toEqual([T, false])
  expect(time.expiryMs()).toBe(T - 800 * DAY_MS + 10 * MINUTE_MS)
})

test('until a majority has agreed, nothing expires by a clock that is even a little ahead', async () => {
  const restarted = await start(await diskOfRunThatEndedAt(T), T + 5 * MINUTE_MS)
  const fresh = await start(new FakeDisk(), T)
  expect([restarted.time.expiryMs(), fresh.time.expiryMs(), fresh.time.stampMs()]).toEqual([T, 0, T])
})

test("the wait for the cluster's time ends with that time, and does not begin again", async () => {
  const { time, keeper } = await start(new FakeDisk(), T)
  expect(time.awaitsCheck).toBe(true)
  keeper.onClusterTime(T, null)
  keeper.onNoClusterTime()
  expect(time.awaitsCheck).toBe(false)
})

test("without a majority, the wait for the cluster's time ends ten seconds after the controller's first response", async () => {
  const { time, keeper, pass } = await start(new FakeDisk(), T)
  pass(HOUR_MS)
  keeper.onNoClusterTime()
  pass(9999)
  keeper.onNoClusterTime()
  expect(time.awaitsCheck).toBe(true)
  pass(1)
  expect(time.awaitsCheck).toBe(false)
})

test.each([15 * MINUTE_MS, -15 * MINUTE_MS, 30 * DAY_MS])(
  'a stamp keeps its age across a step of %d ms, and a restart',
  async (byMs) => {
    const disk = new FakeDisk()
    const { time, keeper, pass, jump } = await start(disk, T)
    keeper.onClusterTime(null, null)
    pass(2000)
    jump(byMs)
    const after = time.stampMs()
    expect([time.knowsStepsTo(after), time.stampOlderThan(0)]).toEqual([false, Number.NEGATIVE_INFINITY])
    keeper.look()
    pass(MINUTE_MS)
    expect(time.stampOlderThan(10 * MINUTE_MS)).toBeLessThan(T)
    await keeper.close()

    const next = await start(disk, time.stampMs() + 1000)
    next.keeper.onClusterTime(null, null)
    const nowMs = next.time.stampMs()
    const ageOf = (stampMs: number) => nowMs - stampMs - shiftOf(stampMs, next.time.steps.list(), nowMs)
    expect([ageOf(T), ageOf(after)]).toEqual([MINUTE_MS + 3000, MINUTE_MS + 1000])
  },
)

test('a jump that a node doubts at its start is a step, and no downtime', async () => {
  const { time, keeper } = await start(await diskOfRunThatEndedAt(T), T + 800 * DAY_MS)
  keeper.onClusterTime(null, null)
  expect(shiftOf(T, time.steps.list(), time.stampMs())).toBe(800 * DAY_MS)
})

test('a node warns once if the others have not agreed on the time after that wait', async () => {
  const { keeper, warnings, pass } = await start(new FakeDisk(), T)
  keeper.onNoClusterTime()
  expect(warnings).toEqual([])
  pass(10_000)
  keeper.onNoClusterTime()
  keeper.onNoClusterTime()
  expect(warnings).toEqual([expect.stringContaining('until most brokers run and agree on the time')])
})

test('a clock that the majority has overruled stays doubted under a controller that compares no clocks', async () => {
  const disk = new FakeDisk()
  const before = await start(disk, T + 30 * DAY_MS)
  before.keeper.onClusterTime(T, T)
  await before.keeper.close()
  const { time, keeper } = await start(disk, T + 30 * DAY_MS)
  keeper.onClusterTime(null, null)
  expect(time.expiryMs()).toBe(T)
})
