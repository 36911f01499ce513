import { testCanaries, testHistories } from '../histories.ts'
import { CANARIES } from './canaries.ts'
import { World } from './world.ts'

const play = (seed: number) => new World(seed).run()
const goals = ['lost', 'leaving', 'avoided', 'racks', 'disk', 'traffic', 'counts', 'returned']

testHistories(
  'no move lowers the in-sync copies, and a balanced cluster moves nothing for a day',
  15,
  play,
  Object.fromEntries(goals.map((goal) => [goal, 30])),
)

testCanaries(CANARIES, 300, play)
