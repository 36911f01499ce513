// The metrics of the metadata quorum and of the registered brokers. Thread: control.
import { counter, type Family, gauge, type Sample } from '../../../base/observe/prometheus.ts'
import type { QuorumDescription } from '../../../cluster/raft/machine/quorum-description.ts'
import type { BalanceDriver } from '../control/balance-driver.ts'
import type { ControlPlane } from '../control/control-plane.ts'
import { balanceMetrics } from './balance-metrics.ts'
import { faultGauge } from './partition-metrics.ts'

/** A live node fetches metadata at least every half second. */
const SILENT_MS_MAX = 2000

export interface QuorumMetrics {
  /** This node leads the quorum, or fetches from its leader. */
  readonly isLeaderHeard: boolean
  readonly families: readonly Family[]
}

/** `isController` is true if this node has the controller role. */
export function quorumMetrics(
  plane: ControlPlane,
  isController: boolean,
  balancer: BalanceDriver | null,
  faults: readonly Family[],
): QuorumMetrics {
  const { quorum, image, isActive, electionCount, uncleanElections } = plane
  const description = quorum.describe()
  const { leaderId, isLeaderHeard, isVoter, epoch, highWatermark, voters, observers } = description
  const brokers = [...image.brokers.all()]
  const one = (name: string, help: string, value: number) => gauge(name, help, [{ value }])
  // Only the leader knows the end offsets of the other replicas.
  const replicas = isActive ? [...voters, ...observers] : []
  const families = [
    one(
      'quorum_leader',
      'Id of the active controller, or -1 while this node has no contact with one.',
      isLeaderHeard ? leaderId : -1,
    ),
    gauge(
      'quorum_voter',
      '1 if this controller is a voter of the metadata quorum, 0 if it is an observer.',
      isController ? [{ value: isVoter ? 1 : 0 }] : [],
    ),
    gauge(
      'node_up',
      `1 if a voter or registered broker has fetched metadata within the last ${SILENT_MS_MAX} ms. Only the active controller reports it.`,
      isActive ? nodesUp(description, brokers) : [],
    ),
    one('quorum_epoch', 'Current leader epoch of the metadata quorum.', epoch),
    one('quorum_high_watermark', 'High watermark of the metadata log, as far as this node knows.', highWatermark),
    one(
      'quorum_uncommitted_records',
      'Records in the metadata log of this node above its high watermark.',
      Math.max(0, quorum.endOffset - highWatermark),
    ),
    gauge(
      'quorum_replica_lag_records',
      'Metadata records that a voter or observer lags behind the quorum leader. Only the active controller reports it.',
      replicas.map(({ id, endOffset }) => ({
        labels: { node: id },
        value: Math.max(0, quorum.endOffset - Math.max(0, endOffset)),
      })),
    ),
    counter('quorum_elections_total', 'Elections of the metadata quorum that this node has seen.', [
      { value: electionCount },
    ]),
    counter(
      'unclean_elections_total',
      'Unclean leader elections: a partition got a leader that may lack acknowledged records.',
      [{ value: uncleanElections.count }],
    ),
    counter('controller_unclean_elections_total', 'Unclean elections that this node has decided.', [
      { value: uncleanElections.decidedCount },
    ]),
    one('controller_active', '1 if this node is the active controller.', isActive ? 1 : 0),
    one('brokers_registered', 'Registered brokers, fenced or not.', brokers.length),
    faultGauge(
      'brokers_fenced',
      'Fenced brokers. They are stopped or still starting, and lead no partition.',
      brokers.filter((each) => each.fenced).length,
      isLeaderHeard,
    ),
    ...faults,
    ...balanceMetrics(balancer),
  ]
  return { isLeaderHeard, families }
}

function nodesUp({ voters, observers }: QuorumDescription, brokers: readonly { readonly id: number }[]): Sample[] {
  // The leader reports the current time as its own last fetch. A voter's entry wins over an observer with the same id
  // and another disk.
  const nowMs = Math.max(...voters.map(({ fetchedAtMs }) => fetchedAtMs))
  const fetchedAtMs = new Map([...observers, ...voters].map(({ id, fetchedAtMs }) => [id, fetchedAtMs]))
  return Array.from(new Set([...voters, ...brokers].map(({ id }) => id)), (node) => ({
    labels: { node },
    value: nowMs - (fetchedAtMs.get(node) ?? -1) <= SILENT_MS_MAX ? 1 : 0,
  }))
}
