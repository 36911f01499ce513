// The rules of Apache Kafka's share partitions. waiting-records.test.ts has those beyond it.
import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { History } from './history.ts'

const { None, InvalidRecordState, InvalidRequest, CoordinatorNotAvailable } = ErrorCode
const stored = (firstOffset: number, lastOffset: number, deliveryState: number, deliveryCount = 1) => ({
  firstOffset,
  lastOffset,
  deliveryState,
  deliveryCount,
})

describe('acquiring', () => {
  test('a fetch is rounded up to the end of a batch, unless it is exact', () => {
    const history = new History({ log: '0-4 5-9 10-14' })
    expect(history.fetch('a', 6)).toBe('0-9')
    expect(history.fetch('b', 2, true)).toBe('10-11')
    expect(history.fetch('c')).toBe('12-14')
    expect(history.fetch('d')).toBe('')
    expect(history.partition.nextOffset).toBe(15)
  })

  test('the lowest available offsets come first', () => {
    const history = new History({ log: '0-4 5-9' })
    history.fetch('a', 5)
    history.settle('a', 'Release', '1 3')
    expect(history.fetch('b', 3, true)).toBe('1x2 3x2 5')
  })

  test('a start within a batch leaves out what lies before it', () => {
    expect(new History({ log: '0-9', startOffset: 7 }).fetch('a')).toBe('7-9')
  })

  test('one open record stops the partition at the width of the window', () => {
    const history = new History({ log: '0-59 60-119 120-179', recordLocksMax: 100 })
    expect(history.fetch('a')).toBe('0-119')
    history.settle('a', 'Accept', '1-119')
    expect([history.partition.nextOffset, history.fetch('b')]).toEqual([-1, ''])
    expect(history.settle('a', 'Accept', '0')).toBe('start 120')
    expect(history.fetch('b')).toBe('120-179')
  })

  test('an exact fetch stops at the width of the window', () => {
    expect(new History({ log: '0-199', recordLocksMax: 100 }).fetch('a', 500, true)).toBe('0-99')
  })

  test('a batch that claims two billion offsets takes bounded memory', () => {
    const history = new History({ log: '0-2000000000' })
    history.fetch('a')
    expect(history.partition.openCount).toBe(1 << 19)
  })

  test('deliveries halve from half the limit on, and the last is of one record', () => {
    const history = new History({ log: '0-39' })
    const deliveries = Array.from({ length: 5 }, () => {
      const acquired = history.fetch('a')
      history.settle('a', 'Release', acquired.split('x')[0]!)
      return acquired
    })
    expect(deliveries).toEqual(['0-39', '0-39x2', '0-39x3', '0-19x4', '0x5'])
    expect([history.partition.startOffset, history.fetch('a')]).toEqual([1, '1x5'])
  })

  test('holes that compaction has left are passed, also where a released record was', () => {
    const history = new History({ log: '0-4 10-14 20-24' })
    expect(history.fetch('a', 10)).toBe('0-4 10-14')
    history.settle('a', 'Release', '0-4')
    history.log.shift()
    expect(history.fetch('b')).toBe('20-24')
    expect(history.commit()).toBe('start 10')
  })

  test('an aborted batch is archived and never acquired', () => {
    const history = new History({ log: '0-4 5-9' })
    history.partition.acquire('a', 500, false).skipTo(5)
    expect([history.fetch('a'), history.commit()]).toEqual(['5-9', 'start 5'])
  })
})

describe('acknowledging', () => {
  test('the response waits for the commit, and the start moves with the write', () => {
    const history = new History({ log: '0-9' })
    history.fetch('a')
    history.send('a', [{ firstOffset: 0, lastOffset: 5, acknowledgeTypes: [1, 0, 2, 3, 1, 4] }])
    expect(history.write()).toBe('start 2, 2 available, 3 archived, 4 acknowledged')
    expect([history.lastWrite!.deliveryCompleteCount, history.responses, history.partition.startOffset]).toEqual([
      2,
      [],
      0,
    ])
    history.partition.onWritten(None)
    expect([history.responses, history.partition.startOffset]).toEqual([[None], 2])
  })

  test('a record in a write cannot be acquired or acknowledged', () => {
    const history = new History({ log: '0-4' })
    history.fetch('a')
    history.acknowledge('a', 'Release', '0-4')
    history.write()
    expect([history.fetch('b'), history.acknowledge('a', 'Accept', '0')]).toEqual(['', InvalidRecordState])
    history.partition.onWritten(None)
    expect(history.fetch('b')).toBe('0-4x2')
  })

  test('changes are merged behind the write in flight', () => {
    const history = new History({ log: '0-9' })
    history.fetch('a')
    history.acknowledge('a', 'Accept', '9')
    history.write()
    for (const range of ['5', '6', '2']) history.acknowledge('a', 'Accept', range)
    expect(history.write()).toBe(null)
    history.partition.onWritten(None)
    expect(history.commit()).toBe('start 0, 2 acknowledged, 5-6 acknowledged')
    expect(history.responses).toEqual([None, None, None, None])
  })

  test.each([
    ["another member's record", '4-5', InvalidRecordState],
    ['a good range and a bad one', '3 6', InvalidRecordState],
    ['offsets before the start', '0-1', None],
    ['an offset that was never acquired', '10', InvalidRequest],
    ['ranges that descend', '4 3', InvalidRequest],
    ['ranges that overlap', '2-3 3-4', InvalidRequest],
    ['a range that is upside down', '4-3', InvalidRequest],
  ])('%s: nothing changes', (_, ranges, error) => {
    const history = new History({ log: '0-4 5-9 10-14', startOffset: 2 })
    history.fetch('a', 1)
    history.fetch('b', 1)
    expect([history.acknowledge('a', 'Accept', ranges), history.write()]).toEqual([error, null])
  })

  test.each([[[]], [[1, 1]], [[5]], [[-1]]])('the types %j for three offsets are invalid', (acknowledgeTypes) => {
    const history = new History({ log: '0-4' })
    history.fetch('a')
    expect(history.send('a', [{ firstOffset: 0, lastOffset: 2, acknowledgeTypes }])).toBe(InvalidRequest)
  })

  test('a renewal moves the end of the lock, and stores nothing', () => {
    const history = new History({ log: '0-1' })
    history.fetch('a')
    expect([history.at(20_000).acknowledge('a', 'Renew', '1'), history.write()]).toEqual([None, null])
    expect(history.at(30_000).commit()).toBe('start 0, 0 available')
    expect(history.partition.deadlineMs).toBe(50_000)
  })

  test('a release or the end of a lock at the limit archives', () => {
    const history = new History({ log: '0-2', deliveryCountLimit: 2, stateBatches: [stored(0, 2, 0)] })
    expect(history.fetch('a')).toBe('0-2x2')
    expect(history.settle('a', 'Release', '1')).toBe('start 0, 1x2 archived')
    expect(history.at(30_000).commit()).toBe('start 3')
  })

  test('the end of a session releases its records, and their deliveries count', () => {
    const history = new History({ log: '0-4 5-9' })
    history.fetch('a', 1)
    history.fetch('b', 1)
    history.partition.releaseAll('a')
    expect([history.commit(), history.fetch('c')]).toEqual(['start 0, 0-4 available', '0-4x2'])
    expect(history.acknowledge('a', 'Accept', '0')).toBe(InvalidRecordState)
  })

  test('members that hold nothing are forgotten, and one that holds a record is not', () => {
    const history = new History({ log: '0' })
    history.fetch('holder')
    for (let i = 0; i < 1000; i++) history.fetch(`idle ${i}`)
    history.settle('holder', 'Release', '0')
    history.fetch('next')
    expect(history.acknowledge('holder', 'Accept', '0')).toBe(InvalidRecordState)
    expect(history.settle('next', 'Accept', '0')).toBe('start 1')
  })
})

describe('a write that fails', () => {
  test('gives the records back to their holder', () => {
    const history = new History({ log: '0-4' })
    history.fetch('a')
    history.acknowledge('a', 'Accept', '0-4')
    history.fail()
    expect([history.responses, history.fetch('b')]).toEqual([[CoordinatorNotAvailable], ''])
    expect(history.settle('a', 'Accept', '0-4')).toBe('start 5')
  })

  test.each([
    ['lock', (history: History) => history.at(30_000)],
    ['session', (history: History) => history.partition.releaseAll('a')],
  ])('frees them if the %s has ended meanwhile', (_, end) => {
    const history = new History({ log: '0-4' })
    history.fetch('a')
    history.acknowledge('a', 'Accept', '1-4')
    history.write()
    end(history)
    history.partition.onWritten(CoordinatorNotAvailable)
    history.at(history.partition.deadlineMs).fail()
    expect(history.fetch('b')).toBe('0-4x2')
  })

  test('may or may not have moved the start, so the next write names its ranges and leaves the start alone', () => {
    const history = new History({ log: '0-4' })
    history.fetch('a')
    history.acknowledge('a', 'Accept', '0-4')
    expect(history.fail()).toBe('start 5')
    expect(history.settle('a', 'Accept', '0-1')).toBe('start -1, 0-1 acknowledged')
    expect([history.lastWrite!.deliveryCompleteCount, history.write()]).toEqual([-1, null])
    expect(history.settle('a', 'Accept', '2-4')).toBe('start 5')
  })

  test('is repeated after a pause if it archives records without a holder', () => {
    const history = new History({ log: '0', deliveryCountLimit: 2, stateBatches: [stored(0, 0, 0)] })
    history.fetch('a')
    history.at(30_000).fail()
    expect([history.write(), history.acknowledge('a', 'Accept', '0')]).toEqual([null, InvalidRecordState])
    expect([history.partition.isIdle, history.partition.deadlineMs]).toEqual([false, 30_500])
    expect([history.at(30_500).commit(), history.partition.isIdle]).toEqual(['start 1', true])
  })

  test('is repeated if it only moves the start', () => {
    const history = new History({ log: '0-9' })
    history.partition.onLogStart(5)
    history.fail()
    expect([history.at(500).commit(), history.write()]).toEqual(['start 5', null])
  })
})

describe('a loaded state', () => {
  const stateBatches = [stored(12, 13, 2), stored(14, 14, 0, 2), stored(17, 18, 4)]

  test('has undelivered records in its holes, and keeps its delivery counts', () => {
    const history = new History({ log: '0-14 15-19', startOffset: 10, stateBatches })
    expect(history.fetch('a')).toBe('10-11 14x3 15-16 19')
  })

  test('counts the settled records that it has not come to', () => {
    const history = new History({ log: '0-19', startOffset: 10, stateBatches })
    history.fetch('a', 1, true)
    expect([history.settle('a', 'Accept', '10'), history.lastWrite!.deliveryCompleteCount]).toEqual(['start 11', 4])
  })

  test('passes the settled ranges at its start, as Kafka stores them', () => {
    const history = new History({ log: '0-19', startOffset: 12, stateBatches })
    expect([history.partition.startOffset, history.commit()]).toEqual([14, 'start 14'])
  })

  test('has no holders', () => {
    const history = new History({ log: '0-19', startOffset: 10, stateBatches })
    history.fetch('b', 1, true)
    expect(history.acknowledge('a', 'Accept', '15')).toBe(InvalidRecordState)
  })
})

test('a log start offset beyond the start moves it, whoever holds the records', () => {
  const history = new History({ log: '0-9 10-19' })
  history.fetch('a', 1)
  history.acknowledge('a', 'Release', '1')
  history.write()
  history.partition.onLogStart(5)
  history.partition.onWritten(None)
  expect(history.settle('a', 'Accept', '2-6')).toBe('start 7')
  history.partition.onLogStart(15)
  expect([history.acknowledge('a', 'Accept', '7-9'), history.fetch('b')]).toEqual([None, '15-19'])
})

test('a batch size divides the acquired records where a batch begins, unless the number of records is exact', () => {
  const log = '0-2 3-5 6-8 9-20 21-21'
  expect(new History({ log }).fetch('a', 500, false, 4)).toBe('0-5 6-20 21')
  expect(new History({ log }).fetch('a', 500, true, 4)).toBe('0-21')
})
