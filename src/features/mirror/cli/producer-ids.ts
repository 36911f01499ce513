// Warns of producer ids that two sites may share. Pure.

import { releaseWithout } from '../../../base/model/capabilities/table.ts'
import type { MirrorView } from '../admin/mirrors.ts'

/**
 * Returns a warning for `promote` and `failover` if the producer ids of the two clusters can collide.
 *
 * A producer that moves over without a restart keeps the id that it got from the source. If a local producer has the
 * same id, a leader can drop the batches of one as duplicates of the other's. With `siteRanges`, the controller gives
 * the cluster a range of ids of its own, and a broker tells two such producers apart. `hasSiteRange` is true only if
 * both have done their part. A broker that has not responded causes no warning.
 */
export function producerIdWarnings({ brokers }: MirrorView): string[] {
  const isSafe = [...brokers.values()].every((broker) => 'unknown' in broker || broker.hasSiteRange === true)
  if (isSafe) return []

  return [
    `a node of this cluster runs ${releaseWithout('siteRanges')}, which can drop the records of a producer that outlives the switch: upgrade it first, or restart the producers as they move`,
  ]
}
