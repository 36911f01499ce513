// Decides whether a broker can be reached by its peers. Pure. `BrokerStates` asks this for each open broker in each
// round.
//
// A broker with a wrong advertised address or a closed firewall registers, sends heartbeats and copies replicas like
// any other, because it opens those connections itself. It fails only once it leads, so it must not get that far.
// Therefore each broker watches its links to its peers, and lists in its load report which of them it reaches.
import type { LoadReport } from '../../base/wire/generated/63-broker-heartbeat.ts'
import type { Plan } from './plan.ts'

/** The state is `unknown` while no peer has a result, and some peer is still expected to send one. */
export type Reach =
  { readonly state: 'reached' | 'unknown' } | { readonly state: 'unreached'; readonly failedPeerIds: readonly number[] }

interface FailedPeer {
  readonly id: number
  readonly reachesOthers: boolean
}

/**
 * A broker that no peer is going to try counts as reached, so that a single broker, or one among brokers of Apache
 * Kafka, can still get replicas. `isAccountedFor` says whether a peer has reported, or is not expected to.
 */
export function reachOf(
  { brokers, image }: Plan,
  reports: ReadonlyMap<number, LoadReport>,
  isAccountedFor: (brokerId: number) => boolean,
  brokerId: number,
): Reach {
  // A broker's epoch is the offset of its registration in the metadata log.
  const registeredOffset = image.brokers.get(brokerId)?.epoch ?? -1
  const peers = brokers.filter(({ id }) => id !== brokerId && (image.brokers.isAlive(id) || reports.has(id)))

  const failedPeers: FailedPeer[] = []
  let isReachedByAny = false
  let isResultPending = false
  for (const { id } of peers) {
    const report = reports.get(id)
    if (report?.reachedBrokers === undefined) {
      // The peer has not reported yet, or it tries nobody, because it is Apache Kafka or its balancer is off.
      isResultPending ||= !isAccountedFor(id)
    } else if (report.toOffset < registeredOffset) {
      // The report is older than the broker's registration, so it is about an earlier process.
      isResultPending = true
    } else if (report.reachedBrokers.includes(brokerId)) {
      isReachedByAny = true
    } else if (report.unreachedBrokers?.includes(brokerId)) {
      failedPeers.push({ id, reachesOthers: report.reachedBrokers.length > 0 })
    } else {
      isResultPending = true
    }
  }

  // A peer that reaches nobody probably has a fault of its own, so it counts only if no other peer has succeeded.
  const failedPeerIds = failedPeers.filter(({ reachesOthers }) => reachesOthers || !isReachedByAny).map(({ id }) => id)
  if (failedPeerIds.length > 0) return { state: 'unreached', failedPeerIds }
  return { state: isReachedByAny || !isResultPending ? 'reached' : 'unknown' }
}
