// Tests the checker of client histories, which must miss no anomaly.
import { expect, test } from 'vitest'
import { ClientHistory } from '../kit/client-history.ts'

type Found = [number, string][]

/** One producer sends a, b and c. The first two are acknowledged, and the outcome of c is unknown. */
function historyOfThree(): ClientHistory {
  const history = new ClientHistory()
  for (const value of ['a', 'b', 'c']) history.sending('one', 'p', value)
  history.acknowledged('p', 'a', 0)
  history.acknowledged('p', 'b', 1)
  return history
}

const anomaliesOf = (history: ClientHistory, found: Found) => history.anomalies(new Map([['p', found]]))

test.each<[string, Found, string[]]>([
  [
    'a record without a response may be there',
    [
      [0, 'a'],
      [1, 'b'],
      [2, 'c'],
    ],
    [],
  ],
  [
    'a record without a response may be missing',
    [
      [0, 'a'],
      [1, 'b'],
    ],
    [],
  ],
  ['a lost record', [[0, 'a']], ['p: b was acknowledged, and is lost']],
  [
    'a record twice',
    [
      [0, 'a'],
      [1, 'b'],
      [2, 'b'],
    ],
    ['p: b is there twice, at 1 and 2'],
  ],
  [
    'a record elsewhere',
    [
      [0, 'a'],
      [3, 'b'],
    ],
    ['p: b was acknowledged at 1, and is at 3'],
  ],
  [
    'records out of order',
    [
      [0, 'c'],
      [1, 'b'],
    ],
    ['p: a was acknowledged, and is lost', 'p: c at 0 was sent after b, which is at 1'],
  ],
  [
    'a record that was never sent',
    [
      [0, 'a'],
      [1, 'b'],
      [2, 'x'],
    ],
    ['p: x at 2 was never sent'],
  ],
])('%s', (_, found, anomalies) => {
  expect(anomaliesOf(historyOfThree(), found)).toEqual(anomalies)
})

test('a rejected record must be absent, and a producer without idempotence may duplicate', () => {
  const history = new ClientHistory()
  history.sending(null, 'p', 'a')
  history.sending(null, 'p', 'b')
  history.rejected('p', 'b')
  expect(
    anomaliesOf(history, [
      [0, 'a'],
      [1, 'a'],
    ]),
  ).toEqual([])
  expect(anomaliesOf(history, [[0, 'b']])).toEqual(['p: b was rejected, and is at 0'])
})

test('a record that may be lost is no anomaly, and everything else still is', () => {
  const history = historyOfThree()
  history.polled('r', 'p', 0, 'a')
  history.polled('r', 'p', 1, 'b')
  history.lost('p', 1, 'b')
  const found: Found = [
    [0, 'a'],
    [1, 'c'],
    [2, 'c'],
  ]
  expect(anomaliesOf(history, found.slice(0, 2))).toEqual([])
  expect(anomaliesOf(history, found)).toEqual(['p: c is there twice, at 1 and 2'])
  expect(anomaliesOf(history, [])).toEqual(['p: a was acknowledged, and is lost', 'p: r read a at 0, where nothing is'])
  // The record was sent again, and acknowledged at a new offset.
  history.acknowledged('p', 'b', 2)
  expect(anomaliesOf(history, found.slice(0, 2))).toEqual(['p: b was acknowledged, and is lost'])
})

test('a reader must see every record once and in order, and none that is lost later', () => {
  const history = historyOfThree()
  const found: Found = [
    [0, 'a'],
    [1, 'b'],
    [2, 'c'],
  ]
  history.polled('r', 'p', 0, 'a')
  history.polled('r', 'p', 2, 'c')
  expect(anomaliesOf(history, found)).toEqual(['p: r missed b at 1'])
  history.began('r', 'p')
  history.polled('r', 'p', 1, 'b')
  history.polled('r', 'p', 1, 'b')
  expect(anomaliesOf(history, found).slice(1)).toEqual(['p: r read b at 1 a second time'])
  history.polled('s', 'p', 2, 'd')
  expect(anomaliesOf(history, found).slice(2)).toEqual(['p: s read d at 2, where c is'])
})
