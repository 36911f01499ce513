// The requests that a broker sends to the active controller, and their timing. Each test is a history in milliseconds.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import {
  BrokerLifecycle,
  type LifecycleEffect,
  type LifecycleEvent,
} from '../../../src/server/broker/lifecycle/broker-lifecycle.ts'

const TIMES = { intervalMs: 2000, sessionMs: 9000, registrationMs: 60_000, directoryFailureMs: 30_000 }
const ALIVE = { type: 'heartbeat-response', error: ErrorCode.None, isFenced: false, shouldShutDown: false } as const

class History {
  areOthersInSync = true
  readonly session = new BrokerLifecycle(TIMES, 0, () => this.areOthersInSync)
  nowMs = 0

  step(event: LifecycleEvent): LifecycleEffect[] {
    const effects: LifecycleEffect[] = []
    this.session.step(event, this.nowMs, effects)
    return effects
  }

  /** Advances to the next deadline of the lifecycle. */
  wait(): LifecycleEffect[] {
    this.nowMs = this.session.nextDeadlineMs()
    return this.step({ type: 'time' })
  }

  /** Leaves the broker registered with epoch 38, recovered and unfenced, with no request in flight. */
  serving(): this {
    this.step({ type: 'time' })
    this.step({ type: 'registered', error: ErrorCode.None, brokerEpoch: 38 })
    this.step({ type: 'heartbeat-response', error: ErrorCode.None, isFenced: true, shouldShutDown: false })
    this.step({ type: 'applied', offset: 38 })
    this.step({ type: 'ready' })
    expect(this.step(ALIVE)).toEqual([{ type: 'unfenced' }])
    return this
  }
}

function heartbeatIn(effects: readonly LifecycleEffect[]) {
  const effect = effects.find(({ type }) => type === 'heartbeat')
  return effect?.type === 'heartbeat' ? effect.heartbeat : undefined
}

test('a broker wants to be fenced until it has caught up and recovered', () => {
  const history = new History()
  expect(history.step({ type: 'time' })).toEqual([{ type: 'register' }])
  expect(history.step({ type: 'applied', offset: 37 })).toEqual([])
  const first = heartbeatIn(history.step({ type: 'registered', error: ErrorCode.None, brokerEpoch: 38 }))
  expect(first).toEqual({
    brokerEpoch: 38,
    currentMetadataOffset: 37,
    wantFence: true,
    wantShutDown: false,
    offlineLogDirs: [],
    isReady: false,
  })
  expect(history.step({ type: 'applied', offset: 38 })).toEqual([{ type: 'caught-up' }])
  expect(
    history.step({ type: 'heartbeat-response', error: ErrorCode.None, isFenced: true, shouldShutDown: false }),
  ).toEqual([])
  expect(heartbeatIn(history.step({ type: 'ready' }))).toMatchObject({
    currentMetadataOffset: 38,
    wantFence: false,
    isReady: true,
  })
  expect(history.step(ALIVE)).toEqual([{ type: 'unfenced' }])
})

test('a heartbeat is sent every interval, one at a time', () => {
  const history = new History().serving()
  expect(heartbeatIn(history.wait())).toBeDefined()
  expect(history.nowMs).toBe(2000)
  expect(history.session.nextDeadlineMs()).toBe(Number.POSITIVE_INFINITY)
  history.nowMs = 2100
  expect(history.step(ALIVE)).toEqual([])
  expect(history.session.nextDeadlineMs()).toBe(4100)
})

test('a broker that restarts before its old session has expired retries until it has, and logs the error once', () => {
  const history = new History()
  history.step({ type: 'time' })
  const duplicate = { type: 'registered', error: ErrorCode.DuplicateBrokerRegistration, brokerEpoch: -1 } as const
  const rejected = { type: 'rejected', request: 'registration', error: ErrorCode.DuplicateBrokerRegistration } as const
  expect(history.step(duplicate)).toEqual([rejected])
  while (history.nowMs < 9000) {
    const before = history.nowMs
    expect(history.wait()).toEqual([{ type: 'register' }])
    expect(history.nowMs - before).toBeLessThanOrEqual(500)
    expect(history.step(duplicate)).toEqual([])
  }
  history.wait()
  expect(heartbeatIn(history.step({ type: 'registered', error: ErrorCode.None, brokerEpoch: 50 }))?.brokerEpoch).toBe(
    50,
  )
})

test.each([
  ['STALE_BROKER_EPOCH', ErrorCode.StaleBrokerEpoch],
  ['BROKER_ID_NOT_REGISTERED', ErrorCode.BrokerIdNotRegistered],
])('after %s the broker registers again, and asks to be unfenced at once', (_, error) => {
  const history = new History().serving()
  history.wait()
  expect(history.step({ ...ALIVE, error, isFenced: true })).toEqual([{ type: 'rejected', request: 'heartbeat', error }])
  expect(history.session.brokerEpoch).toBe(-1)
  expect(history.wait()).toEqual([{ type: 'register' }])
  const next = heartbeatIn(history.step({ type: 'registered', error: ErrorCode.None, brokerEpoch: 70 }))
  expect(next).toMatchObject({ brokerEpoch: 70, currentMetadataOffset: 38, wantFence: false })
  // The controller waits until the broker has the new registration.
  expect(history.step({ ...ALIVE, isFenced: true })).toEqual([])
  history.step({ type: 'applied', offset: 70 })
  expect(heartbeatIn(history.wait())).toMatchObject({ currentMetadataOffset: 70 })
  // The effect `unfenced` is not repeated.
  expect(history.step(ALIVE)).toEqual([])
})

test('a failed directory is reported at once, with those that failed before', () => {
  const history = new History().serving()
  expect(heartbeatIn(history.step({ type: 'directory-lost', directoryId: 'a' }))?.offlineLogDirs).toEqual(['a'])
  // The request in flight does not name the second directory.
  expect(history.step({ type: 'directory-lost', directoryId: 'b' })).toEqual([])
  expect(heartbeatIn(history.step(ALIVE))?.offlineLogDirs).toEqual(['a', 'b'])
  history.step(ALIVE)
  expect(heartbeatIn(history.wait())?.offlineLogDirs).toEqual(['a', 'b'])
})

test('a broker that cannot report a failed directory to any controller stops, since it is still considered the leader there', () => {
  const history = new History().serving()
  history.step({ type: 'directory-lost', directoryId: 'a' })
  history.step({ type: 'no-response' })
  let effects = history.wait()
  for (; effects[0]?.type === 'heartbeat'; effects = history.wait()) history.step({ type: 'no-response' })
  expect([history.nowMs, effects]).toEqual([30_000, [expect.objectContaining({ type: 'fail' })]])

  const reported = new History().serving()
  reported.step({ type: 'directory-lost', directoryId: 'a' })
  reported.step(ALIVE)
  reported.nowMs = 40_000
  expect(heartbeatIn(reported.step({ type: 'time' }))).toBeDefined()
})

test('a broker whose disk is full asks to be fenced until there is space', () => {
  const history = new History().serving()
  expect(heartbeatIn(history.step({ type: 'disk', isFull: true }))).toMatchObject({ wantFence: true })
  expect(history.step({ ...ALIVE, isFenced: true })).toEqual([])
  expect(heartbeatIn(history.wait())).toMatchObject({ wantFence: true })
  expect(history.nowMs).toBe(TIMES.intervalMs)
  history.step({ ...ALIVE, isFenced: true })
  expect(heartbeatIn(history.step({ type: 'disk', isFull: false }))).toMatchObject({ wantFence: false })
})

test('a broker that starts on a full disk completes its start fenced, and is unfenced when there is space', () => {
  const history = new History()
  const fenced = { ...ALIVE, isFenced: true }
  history.step({ type: 'time' })
  history.step({ type: 'registered', error: ErrorCode.None, brokerEpoch: 38 })
  history.step({ type: 'applied', offset: 38 })
  history.step({ type: 'disk', isFull: true })
  expect(history.step(fenced).map(({ type }) => type)).toEqual(['heartbeat'])
  history.step(fenced)
  expect(heartbeatIn(history.step({ type: 'ready' }))).toMatchObject({ wantFence: true })
  expect(history.step(fenced)).toEqual([{ type: 'stayed-fenced' }])
  history.step({ type: 'disk', isFull: false })
  expect(history.step(ALIVE)).toEqual([{ type: 'unfenced' }])
})

test('a broker whose disk is full stays unfenced while it is the only ISR member of a partition', () => {
  const history = new History().serving()
  history.areOthersInSync = false
  expect(heartbeatIn(history.step({ type: 'disk', isFull: true }))).toMatchObject({ wantFence: false })
  history.step(ALIVE)
  history.areOthersInSync = true
  expect(heartbeatIn(history.wait())).toMatchObject({ wantFence: true })
})

test('a controlled shutdown is requested at once, and completes when the controller allows it', () => {
  const history = new History().serving()
  history.nowMs = 10
  expect(heartbeatIn(history.step({ type: 'stop' }))).toMatchObject({ wantShutDown: true, wantFence: false })
  expect(history.step(ALIVE)).toEqual([])
  expect(heartbeatIn(history.wait())).toMatchObject({ wantShutDown: true })
  expect(history.nowMs).toBeLessThan(200)
  expect(history.step({ ...ALIVE, isFenced: true, shouldShutDown: true })).toEqual([{ type: 'may-stop' }])
  expect(history.session.nextDeadlineMs()).toBe(Number.POSITIVE_INFINITY)
})

test('a shutdown that begins while a heartbeat is in flight is requested with the next one, right after it', () => {
  const history = new History().serving()
  history.wait()
  expect(history.step({ type: 'stop' })).toEqual([])
  expect(heartbeatIn(history.step(ALIVE))).toMatchObject({ wantShutDown: true })
})

test('a broker that never served stops at once', () => {
  const history = new History()
  history.step({ type: 'time' })
  expect(history.step({ type: 'stop' })).toEqual([{ type: 'may-stop' }])
})

test('without a controller a shutdown waits no longer than the session timeout', () => {
  const history = new History().serving()
  const effects = history.step({ type: 'stop' })
  while (!effects.some(({ type }) => type === 'may-stop')) {
    history.step({ type: 'no-response' })
    effects.push(...history.wait())
  }
  expect(history.nowMs).toBe(9000)
})

test('a shutdown is also requested when the controllers return after more than the session timeout', () => {
  const history = new History().serving()
  while (history.nowMs < 20_000) {
    history.wait()
    history.step({ type: 'no-response' })
  }
  const effects = [...history.step({ type: 'stop' }), ...history.wait()]
  expect(heartbeatIn(effects)).toMatchObject({ wantShutDown: true })
  expect(history.step({ ...ALIVE, isFenced: true, shouldShutDown: true })).toEqual([{ type: 'may-stop' }])
})

test.each([
  ['no controller responded', { type: 'no-response' }],
  ['UNSUPPORTED_VERSION', { type: 'registered', error: ErrorCode.UnsupportedVersion, brokerEpoch: -1 }],
] as const)('a start fails after the registration timeout: %s', (reason, response) => {
  const history = new History()
  const effects = history.step({ type: 'time' })
  while (!effects.some(({ type }) => type === 'fail')) {
    history.step(response)
    effects.push(...history.wait())
  }
  expect(history.nowMs).toBe(TIMES.registrationMs)
  expect(effects.at(-1)).toEqual({ type: 'fail', reason: expect.stringContaining(reason) })
})

test('a broker of another cluster does not retry', () => {
  const history = new History()
  history.step({ type: 'time' })
  expect(history.step({ type: 'registered', error: ErrorCode.InconsistentClusterId, brokerEpoch: -1 })).toEqual([
    { type: 'fail', reason: 'the log directories belong to another cluster than the controllers' },
  ])
})
