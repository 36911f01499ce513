// Decides from the brokers' reports whether a broker can be reached by its peers. Pure.
//
// A broker with a wrong advertised address or a closed firewall registers and copies like any other, because it opens
// those connections itself. It fails only once it leads, so it must not get that far.
import type { LoadReport } from '../../base/wire/generated/63-broker-heartbeat.ts'
import type { Plan } from './plan.ts'

export type Reach =
  | { readonly state: 'reached' | 'unknown' }
  | { readonly state: 'unreached'; readonly by: readonly number[] }

/** `isKnown` says whether a broker has reported, or is not expected to. */
export function reachOf(
  { brokers, image }: Plan,
  reports: ReadonlyMap<number, LoadReport>,
  isKnown: (brokerId: number) => boolean,
  brokerId: number,
): Reach {
  const epoch = image.brokers.get(brokerId)?.epoch ?? -1
  const peers = brokers.filter(({ id }) => id !== brokerId && (image.brokers.isAlive(id) || reports.has(id)))

  const failing: { readonly id: number; readonly reachesOthers: boolean }[] = []
  let isReached = false
  let isAwaited = false
  for (const { id } of peers) {
    const report = reports.get(id)
    // A broker of an earlier release, or one whose balancer is off, tries nobody.
    if (report?.reachedBrokers === undefined) isAwaited ||= !isKnown(id)
    else if (report.toOffset < epoch) isAwaited = true
    else if (report.reachedBrokers.includes(brokerId)) isReached = true
    else if (report.unreachedBrokers?.includes(brokerId))
      failing.push({ id, reachesOthers: report.reachedBrokers.length > 0 })
    else isAwaited = true
  }

  // A peer that reaches nobody has a fault of its own, and counts only if no other peer knows better.
  const by = failing.filter(({ reachesOthers }) => reachesOthers || !isReached).map(({ id }) => id)
  if (by.length > 0) return { state: 'unreached', by }
  return { state: isReached || !isAwaited ? 'reached' : 'unknown' }
}
