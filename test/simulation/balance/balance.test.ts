import { LoadGoals } from '../../../src/cluster/balance/load-goals.ts'
import { Plan } from '../../../src/cluster/balance/plan.ts'
import { ClusterPlay } from '../../cluster/controller/cluster-play.ts'
import { testCanaries, testHistories } from '../histories.ts'
import { around } from '../replace-method.ts'
import { World } from './world.ts'

const play = (seed: number) => new World(seed).run()
const goals = ['lost', 'leaving', 'avoided', 'racks', 'disk', 'traffic', 'counts', 'returned']

testHistories(
  'no move lowers the in-sync copies, and a balanced cluster moves nothing for a day',
  15,
  play,
  Object.fromEntries(goals.map((goal) => [goal, 30])),
)

const canary = (breaks: RegExp, ...patch: Parameters<typeof around>) => ({ breaks, install: () => around(...patch) })

testCanaries(
  {
    'a replica is removed before its successor is added': canary(
      /lowered the in-sync/,
      Plan.prototype,
      'addMove',
      (add, _, move) =>
        add(
          move.kind === 'replica'
            ? { ...move, replicas: move.replicas.filter((id: number) => id !== move.targetIds[0]) }
            : move,
        ),
    ),
    'counts are evened out whatever the traffic': canary(/rest/, LoadGoals.prototype, 'keepsTrafficEven', () => true),
    'an obstacle is not reported': canary(/no obstacle is named/, Plan.prototype, 'addObstacle', () => {}),
    'a stale move is carried out': canary(
      /operator's reassignment|lowered/,
      ClusterPlay.prototype,
      'do',
      (execute, { committed }, type, command) => {
        for (const move of command.moves ?? [])
          move.partitionEpoch = committed.topics.byId(move.topicId).partitions[move.partition].partitionEpoch
        return execute(type, command)
      },
    ),
  },
  300,
  play,
)
