// The pure machines of the Node API under faults. Their drivers meet real brokers in test/apps/node-api and
// `verify node-api`.

import { Random } from '../../kit/random.ts'
import { testCanaries, testHistories } from '../histories.ts'
import { CANARIES } from './canaries.ts'
import { consume } from './consuming.ts'
import { produce } from './producing.ts'
import { work } from './working.ts'

function play(seed: number) {
  try {
    return { ...produce(new Random(seed)), ...consume(new Random(seed)), ...work(new Random(seed)) }
  } catch (cause) {
    throw new Error(`seed ${seed}: ${(cause as Error).message}`, { cause })
  }
}

const events = [
  'acknowledged',
  'duplicates',
  'inDoubt',
  'conflicts',
  'splits',
  'handled',
  'crashes',
  'renewals',
  'lostLocks',
]
testHistories(
  'sends are stored once and in order, and no record or job is lost',
  500,
  play,
  Object.fromEntries(events.map((name) => [name, 1000])),
)

testCanaries(CANARIES, 500, play)
