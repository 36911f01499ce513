// The checker that says whether a cluster kept its promises: it must not be satisfied too easily.
import { expect, test } from 'vitest'
import { ClientHistory } from '../kit/client-history.ts'

type Found = [number, string][]

/** One producer sends a, b and c; a and b were acknowledged, of c nobody knows. */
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
    'what has no answer may be there',
    [
      [0, 'a'],
      [1, 'b'],
      [2, 'c'],
    ],
    [],
  ],
  [
    'what has no answer may be missing',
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
    'a record of nobody',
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

test('a refused record must not be there, and a producer without a sequence may send twice', () => {
  const history = new ClientHistory()
  history.sending(null, 'p', 'a')
  history.sending(null, 'p', 'b')
  history.refused('p', 'b')
  expect(
    anomaliesOf(history, [
      [0, 'a'],
      [1, 'a'],
    ]),
  ).toEqual([])
  expect(anomaliesOf(history, [[0, 'b']])).toEqual(['p: b was refused, and is at 0'])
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
  // It was sent again, and promised anew.
  history.acknowledged('p', 'b', 2)
  expect(anomaliesOf(history, found.slice(0, 2))).toEqual(['p: b was acknowledged, and is lost'])
})

test('a reader sees every record once, in order, and nothing that is gone later', () => {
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
