// Tries every ending of a handler against the promises of the manual, which are worded here without the table's order.
import { expect, test } from 'vitest'
import { ENDS, type Ending, INTERRUPTIONS, outcomeOf, WORDS, waitMsOf } from '../../../src/client/handling/outcome.ts'

const BOTH = [false, true]
const ENDINGS: Ending[] = ENDS.flatMap((end) =>
  WORDS.flatMap((word) =>
    INTERRUPTIONS.flatMap((interruption) =>
      BOTH.flatMap((isLastAttempt) =>
        BOTH.map((givesUpUndecodable) => ({ end, word, interruption, isLastAttempt, givesUpUndecodable })),
      ),
    ),
  ),
)

function promised({ end, word, interruption, isLastAttempt, givesUpUndecodable }: Ending) {
  const counts = interruption !== 'loss'
  const isSilent = word === 'none'
  const isOwnEnd = counts && isSilent && (interruption === 'none' || end === 'timed out')
  const isDone = isOwnEnd && end === 'returned'
  const hasFailed = (counts && word === 'release') || (isOwnEnd && end !== 'returned' && end !== 'outage')
  const isHopeless = (counts && word === 'reject') || (isOwnEnd && end === 'undecodable' && givesUpUndecodable)
  const isDead = isHopeless || (hasFailed && isLastAttempt)
  const isPutOff = (counts && word === 'postpone') || (isOwnEnd && end === 'outage')
  return {
    fate: isDone ? 'done' : isDead ? 'dead' : 'again',
    usesAttempt: isDone || isDead || hasFailed,
    wait: isPutOff ? 'fixed' : hasFailed && !isDead ? 'backoff' : 'none',
  }
}

test('each of the 240 endings has the outcome that is promised', () => {
  expect(ENDINGS).toHaveLength(240)
  for (const ending of ENDINGS) expect(outcomeOf(ending), JSON.stringify(ending)).toEqual(promised(ending))
})

test('a named wait wins, and only a failure asks for the backoff', () => {
  const waitsOf = (end: Ending['end'], interruption: Ending['interruption']) => {
    const outcome = outcomeOf({ end, word: 'none', interruption, isLastAttempt: false, givesUpUndecodable: false })
    return [waitMsOf(outcome, null, () => 7), waitMsOf(outcome, 0, () => 7)]
  }
  expect([waitsOf('threw', 'none'), waitsOf('outage', 'none'), waitsOf('threw', 'stop')]).toEqual([
    [7, 0],
    [1000, 0],
    [0, 0],
  ])
})
