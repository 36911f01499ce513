// The rules of share partitions beyond Apache Kafka 4.3: key order, delays, backoff and dead letters.
import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { History, textOf } from './history.ts'

/** Each letter is the key of an offset, and a dot is a null key. */
const keys = (text: string) => ({
  isOrderedByKey: true,
  keyOf: (offset: number) => (text[offset] === '.' ? Number.NaN : text.charCodeAt(offset)),
})
const lettersOf = ({ partition }: History) =>
  partition.takeDeadLetters().map((letter) => `${textOf(letter)} ${letter.isRejected ? 'rejected' : 'at the limit'}`)

describe('key order', () => {
  test('a record waits until the one before it with its key is settled and committed', () => {
    const history = new History({ log: '0-3 4-6', ...keys('aab..ba') })
    expect([history.fetch('x'), history.partition.waitingCount]).toEqual(['0 2-4', 3])
    history.acknowledge('x', 'Accept', '0')
    history.write()
    expect(history.fetch('y')).toBe('')
    history.partition.onWritten(ErrorCode.None)
    expect(history.fetch('y')).toBe('1')
    history.settle('x', 'Reject', '2')
    expect(history.fetch('y')).toBe('5')
  })

  test('a released record comes again before its successor', () => {
    const history = new History({ log: '0-1', ...keys('aa') })
    history.fetch('x')
    history.settle('x', 'Release', '0')
    expect(history.fetch('y')).toBe('0x2')
  })

  test('a record that is archived in vain still blocks its key', () => {
    const history = new History({ log: '0-1', deliveryCountLimit: 1, ...keys('aa') })
    history.fetch('x')
    history.at(30_000).fail()
    expect(history.fetch('y')).toBe('')
    history.at(30_500).commit()
    expect(history.fetch('y')).toBe('1')
  })

  test('the order is found again after a load', () => {
    const stateBatches = [{ firstOffset: 1, lastOffset: 1, deliveryCount: 1, deliveryState: 2 }]
    expect(new History({ log: '0-3', stateBatches, ...keys('abab') }).fetch('x')).toBe('0 3')
  })

  test('a record that leaves the log frees its key', () => {
    const history = new History({ log: '0 1 2', ...keys('aaa') })
    history.fetch('x')
    history.partition.onLogStart(1)
    history.log = history.log.slice(2)
    expect(history.fetch('y')).toBe('2')
  })

  test('the window counts acquired records', () => {
    const history = new History({
      log: '0-199 200-399',
      recordLocksMax: 100,
      isOrderedByKey: true,
      keyOf: (offset) => (offset < 200 ? 0 : offset),
    })
    expect([history.fetch('x', 500, true), history.partition.nextOffset]).toEqual(['0 200-298', -1])
  })
})

describe('delays', () => {
  const delayMsMax = 1e9

  test('a record waits for its time with no delivery counted, and holds up no other', () => {
    const history = new History({ log: '0-2', delayMsMax, dueMsOf: (offset) => (offset === 0 ? 1000 : 0) })
    expect(history.fetch('x')).toBe('1-2')
    expect([history.settle('x', 'Accept', '1-2'), history.partition.deadlineMs]).toEqual([
      'start 0, 1-2 acknowledged',
      1000,
    ])
    expect([history.at(999).fetch('x'), history.at(1000).fetch('x')]).toEqual(['', '0'])
  })

  test('a waiting record blocks its key, and its successor keeps its own time', () => {
    const history = new History({ log: '0-1', delayMsMax, dueMsOf: (offset) => 1000 * (offset + 1), ...keys('aa') })
    expect([history.fetch('x'), history.at(1000).fetch('x')]).toEqual(['', '0'])
    history.settle('x', 'Accept', '0')
    expect([history.fetch('x'), history.at(2000).fetch('x')]).toEqual(['', '1'])
  })

  test('what passes a waiting record takes no memory, and is stored so that it merges into one range', () => {
    const history = new History({ log: '0-4999 6000-6009', delayMsMax, dueMsOf: (offset) => (offset === 0 ? 1000 : 0) })
    history.fetch('x')
    history.settle('x', 'Accept', '1-4999')
    history.fetch('x')
    history.acknowledge('x', 'Accept', '6000-6004')
    expect(history.settle('x', 'Reject', '6005-6009')).toBe(
      'start 0, 5000-5999x32767 archived, 6000-6004x32767 archived, 6005-6009x32767 archived',
    )
    expect([history.partition.openCount, history.lastWrite!.deliveryCompleteCount]).toEqual([1, 6009])
  })

  describe('in a state with too many ranges for its coordinator', () => {
    const stateBatches = Array.from({ length: 41_000 }, (_, i) => ({
      firstOffset: 4 * i + 3,
      lastOffset: 4 * i + 3,
      deliveryCount: 1,
      deliveryState: 2,
    }))

    test('a load goes on, with the records that add no range', () => {
      expect(new History({ log: '0-7', delayMsMax, stateBatches, isExtended: false }).fetch('x')).toBe('0 4')
    })

    test('the records that are passed over come later', () => {
      const history = new History({ log: '0-3 4-7', delayMsMax, stateBatches, isExtended: false })
      expect(history.fetch('x')).toBe('0 4')
      history.settle('x', 'Accept', '4')
      expect(history.fetch('x')).toBe('5')
      history.settle('x', 'Accept', '0')
      expect(history.fetch('x')).toBe('1')
    })
  })
})

describe('backoff', () => {
  test('the wait doubles with each delivery, up to its maximum', () => {
    const history = new History({ log: '0', retryBackoffMs: 100, retryBackoffMsMax: 300 })
    history.fetch('x')
    for (const [dueMs, delivery] of [
      [100, '0x2'],
      [300, '0x3'],
      [600, '0x4'],
    ] as const) {
      history.settle('x', 'Release', '0')
      expect([history.at(dueMs - 1).fetch('x'), history.at(dueMs).fetch('x')]).toEqual(['', delivery])
    }
  })

  test('a leader with another clock waits for the rest, and never for more than the whole', () => {
    const before = new History({ log: '0', retryBackoffMs: 100 })
    before.at(5, 9000).fetch('x')
    before.settle('x', 'Release', '0')
    for (const [wallMs, waitMs] of [
      [9070, 30],
      [1000, 100],
    ] as const) {
      const history = new History({ log: '0', retryBackoffMs: 100, stateBatches: before.lastWrite!.stateBatches })
      expect([history.at(0, wallMs).fetch('x'), history.partition.deadlineMs]).toEqual(['', waitMs])
    }
  })

  test('the wait begins anew after a load of a state without its time', () => {
    const stateBatches = [{ firstOffset: 0, lastOffset: 0, deliveryCount: 2, deliveryState: 0 }]
    const history = new History({ log: '0-1', retryBackoffMs: 100, stateBatches })
    expect([history.at(5000).fetch('x'), history.at(5199).fetch('x'), history.at(5200).fetch('x')]).toEqual([
      '1',
      '',
      '0x3',
    ])
  })
})

describe('dead letters', () => {
  test('a rejected record is archived only once the topic has it', () => {
    const history = new History({ log: '0-2', hasDeadLetters: true })
    history.fetch('x')
    expect(history.settle('x', 'Reject', '0-1')).toBe('start 0, 0-1 available')
    expect([lettersOf(history), lettersOf(history), history.fetch('y')]).toEqual([['0-1 rejected'], [], ''])
    history.partition.onDeadLettered({ firstOffset: 0, lastOffset: 1 })
    expect(history.commit()).toBe('start 2')
  })

  test('so is a record at the limit, also after a load', () => {
    const stateBatches = [1, 2].map((deliveryCount, at) => ({
      firstOffset: at,
      lastOffset: at,
      deliveryCount,
      deliveryState: 0,
    }))
    const history = new History({ log: '0-1', hasDeadLetters: true, deliveryCountLimit: 2, stateBatches })
    expect([history.fetch('x'), lettersOf(history)]).toEqual(['0x2', ['1x2 at the limit']])
    expect([history.at(30_000).commit(), lettersOf(history)]).toEqual(['start 0, 0x2 available', ['0x2 at the limit']])
  })

  test('one that cannot be written holds up neither the partition nor its key, and no leader delivers it again', () => {
    const setup = { log: '0 1 2', hasDeadLetters: true, recordLocksMax: 1 }
    for (const order of [{}, keys('aaa')]) {
      const history = new History({ ...setup, ...order })
      history.fetch('x')
      history.settle('x', 'Reject', '0')
      const next = new History({ ...setup, ...order, stateBatches: history.lastWrite!.stateBatches })
      for (const each of [history, next]) expect([each.fetch('x'), lettersOf(each)]).toEqual(['1', ['0 rejected']])
    }
  })

  test('the driver gets a few thousand at a time', () => {
    const history = new History({ log: '0-4999', hasDeadLetters: true })
    history.settle('x', 'Reject', history.fetch('x'))
    expect([lettersOf(history), lettersOf(history)]).toEqual([['0-3999 rejected'], []])
    history.partition.onDeadLettered({ firstOffset: 0, lastOffset: 3999 })
    expect(lettersOf(history)).toEqual(['4000-4999 rejected'])
  })

  test('a gap is none', () => {
    const history = new History({ log: '0', hasDeadLetters: true })
    history.fetch('x')
    expect([history.settle('x', 'Gap', '0'), lettersOf(history)]).toEqual(['start 1', []])
  })
})

describe('many waiting records', () => {
  const log = Array.from({ length: 300 }, (_, i) => `${1000 * i}-${1000 * i + 999}`).join(' ')
  const dueMsOf = (offset: number) => (offset % 5 === 0 ? 1000 : 0)
  const acceptAll = (history: History) => {
    for (let got = history.fetch('x'); got !== ''; got = history.fetch('x')) history.settle('x', 'Accept', got)
    return history.partition
  }

  test.each([
    ['delayed', { dueMsOf }],
    [
      'behind a few keys',
      {
        dueMsOf: (offset: number) => (offset < 500 ? dueMsOf(offset) : 0),
        isOrderedByKey: true,
        keyOf: (offset: number) => (offset % 5 === 0 ? offset % 500 : offset),
      },
    ],
  ])('ready ones pass 60,000 that are %s, which then come too', (_, facts) => {
    const history = new History({ log, delayMsMax: 1000, ...facts })
    expect(acceptAll(history)).toMatchObject({ endOffset: 300_000, openCount: 60_000, reachedLimit: null })
    expect(acceptAll(history.at(1000))).toMatchObject({ startOffset: 300_000, openCount: 0 })
  })

  test('at the limit the partition says so, and goes on when they are settled', () => {
    const history = new History({ log: '0-99', delayMsMax: 1000, dueMsOf, openRecordsMax: 10 })
    expect(acceptAll(history)).toMatchObject({ endOffset: 46, reachedLimit: 'records' })
    expect(acceptAll(history.at(1000))).toMatchObject({ startOffset: 100, reachedLimit: null })
  })
})

test('the unsettled records that leave the log are counted, whether they have entered or not', () => {
  const stateBatches = [{ firstOffset: 6, lastOffset: 7, deliveryCount: 1, deliveryState: 2 }]
  const history = new History({ log: '0-3 4-9 15', stateBatches })
  history.fetch('x', 1)
  history.settle('x', 'Accept', '1')
  history.partition.onLogStart(9)
  expect(history.partition.takeLostCount()).toBe(6)
  expect([history.fetch('x'), history.partition.takeLostCount()]).toEqual(['9 15', 5])
})

describe('the state Archiving', () => {
  const setup = { log: '0-3', hasDeadLetters: true, storesArchiving: true, deliveryCountLimit: 2 }

  test('is stored for a rejected and an exhausted record, which hold the start', () => {
    const history = new History(setup)
    history.fetch('a')
    expect(history.settle('a', 'Reject', '0')).toBe('start 0, 0 archiving')
    expect(history.settle('a', 'Release', '1')).toBe('start 0, 1 available')
    history.fetch('a')
    expect(history.settle('a', 'Release', '1')).toBe('start 0, 1x2 archiving')
    expect(history.lastWrite!.deliveryCompleteCount).toBe(0)
  })

  test.each([true, false])(
    'is resumed after a load, and not delivered (with a dead-letter topic: %s)',
    (hasDeadLetters) => {
      const stateBatches = [0, 1].map((at) => ({
        firstOffset: at,
        lastOffset: at,
        deliveryCount: at + 1,
        deliveryState: 3,
      }))
      const history = new History({ ...setup, hasDeadLetters, stateBatches, isExtended: false })
      expect([history.fetch('a'), history.partition.startOffset]).toEqual(['2-3', 0])
      const letters = history.partition.takeDeadLetters()
      expect(letters.map(({ isRejected }) => isRejected)).toEqual([true, !hasDeadLetters])
      for (const letter of letters) history.partition.onDeadLettered(letter)
      expect(history.commit()).toBe('start 2')
    },
  )

  test('of a failed write is overridden when the record is accepted after all', () => {
    const history = new History(setup)
    history.fetch('a')
    history.acknowledge('a', 'Reject', '1')
    history.fail()
    expect(history.settle('a', 'Accept', '1')).toBe('start 0, 1 archived')
  })
})
