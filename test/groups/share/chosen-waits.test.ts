// A member releases records with a delay, and a test skips time.
import { expect, test } from 'vitest'
import { AcknowledgeType, DELAY_MS_MAX } from '../../../src/base/model/acknowledge-type.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { History, rangesOf, type Setup } from './history.ts'

function release(history: History, ranges: string, delayMs: number, isUnattempted = false) {
  const how = { acknowledgeTypes: [AcknowledgeType.Release], delayMs, isUnattempted }
  const batches = rangesOf(ranges).map((range) => ({ ...range, ...how }))
  return history.send('x', batches)
}

/** Another leader loads what the last write has stored. */
const successorOf = ({ lastWrite }: History, setup: Setup) => new History({ ...setup, ...lastWrite })

test.each([
  ['that counts', false, '0x2'],
  ['that does not count', true, '0'],
])('a release %s waits without a lock, also under the next leader', (_, isUnattempted, again) => {
  const history = new History({ log: '0' })
  history.at(0, 5000).fetch('x')
  release(history, '0', 100_000, isUnattempted)
  history.commit()
  history.partition.releaseAll('x')
  expect([history.partition.acquiredCount, history.partition.waitingCount]).toEqual([0, 1])
  expect([history.at(99_999).fetch('y'), history.at(100_000).fetch('y')]).toEqual(['', again])

  const next = successorOf(history, { log: '0' })
  expect([next.at(7, 55_000).fetch('y'), next.at(50_006).fetch('y'), next.at(50_007).fetch('y')]).toEqual([
    '',
    '',
    again,
  ])
})

test('a record is put off in its last delivery, however often', () => {
  const history = new History({ log: '0', deliveryCountLimit: 1, hasDeadLetters: true })
  for (let nowMs = 0; nowMs < 200; nowMs += 10) {
    expect(history.at(nowMs).fetch('x')).toBe('0')
    release(history, '0', 10, true)
    history.commit()
  }
  expect(history.partition.takeDeadLetters()).toEqual([])
})

test("the group's backoff comes on top, and a change of it shortens no chosen wait", () => {
  const history = new History({ log: '0', retryBackoffMs: 500 })
  history.fetch('x')
  release(history, '0', 1000)
  history.commit()
  const next = successorOf(history, { log: '0' })
  for (const each of [history, next]) expect([each.at(1499).fetch('y'), each.at(1500).fetch('y')]).toEqual(['', '0x2'])
})

test('waiting records take no place among those in flight, also after a load', () => {
  const setup = { log: '0-99 100-199 200', recordLocksMax: 100 }
  const history = new History(setup)
  const stateBatches = ['0-99', '100-199'].flatMap((range) => {
    expect(history.fetch('x')).toBe(range)
    release(history, range, 1000, true)
    history.commit()
    return history.lastWrite!.stateBatches
  })
  expect([history.fetch('y'), new History({ ...setup, stateBatches }).fetch('y')]).toEqual(['200', '200'])
})

test('after a failed write the holder has the record, with its count', () => {
  const history = new History({ log: '0' })
  history.fetch('x')
  release(history, '0', 1000, true)
  history.fail()
  history.settle('x', 'Release', '0')
  expect(history.fetch('y')).toBe('0x2')
})

test.each([-1, DELAY_MS_MAX + 1])('a delay of %d is refused', (delayMs) => {
  const history = new History({ log: '0' })
  history.fetch('x')
  expect(release(history, '0', delayMs)).toBe(ErrorCode.InvalidRequest)
})

test('skipped time shortens the waits that have begun and those of records in flight, and ends no lock', () => {
  const history = new History({ log: '0-2' })
  history.fetch('x', 2, true)
  release(history, '0', 100_000)
  history.commit()
  const skipped = (nowMs: number) => history.partition.begin(nowMs, nowMs, history.settings, 99_000)
  skipped(0)
  release(history, '1', 100_000)
  expect(history.fetch('x')).toBe('2')
  release(history, '2', 100_000)
  history.commit()
  skipped(999)
  expect(history.fetch('y')).toBe('')
  skipped(1000)
  expect(history.fetch('y')).toBe('0-1x2')
})
