// Bugs of the balancer that the simulation must find.
import { LoadGoals } from '../../../src/cluster/balance/load-goals.ts'
import { Plan } from '../../../src/cluster/balance/plan.ts'
import { ClusterPlay } from '../../cluster/controller/cluster-play.ts'
import { type Canary, canaryAround } from '../canary.ts'

export const CANARIES: Readonly<Record<string, Canary>> = {
  'a replica is removed before its successor is added': canaryAround(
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
  'counts are evened out whatever the traffic': canaryAround(
    /rest/,
    LoadGoals.prototype,
    'keepsTrafficEven',
    () => true,
  ),
  'an obstacle is not reported': canaryAround(/no obstacle is named/, Plan.prototype, 'addObstacle', () => {}),
  'a stale move is carried out': canaryAround(
    /operator's reassignment|lowered/,
    ClusterPlay.prototype,
    'do',
    (execute, { committed }, type, command) => {
      for (const move of command.moves ?? [])
        move.partitionEpoch = committed.topics.byId(move.topicId).partitions[move.partition].partitionEpoch
      return execute(type, command)
    },
  ),
}
