// Tells the mirror commands what the nodes of a cluster cannot do yet, because they run an earlier release of millrace.
// That happens during a rolling upgrade, or if the command is newer than the cluster. The answers come from what each
// broker reports about itself. This file is pure.

import type { MirrorView } from '../admin/mirrors.ts'
import type { BrokerMirrors, MirrorQuery } from '../model/mirror.ts'

/**
 * Tells whether the broker serves a type of query that was added after the first release with mirrors. A broker of that
 * release sends no list of types. The answer is then false for every type, so do not ask about the original ones.
 */
export function servesQuery({ queries = [] }: BrokerMirrors, type: MirrorQuery['type']): boolean {
  return queries.includes(type)
}

/**
 * Returns a warning for `promote` and `failover` if the producer ids of the two clusters can collide.
 *
 * A producer that moves over without a restart keeps the id that it got from the source. If a local producer has the
 * same id, a leader can drop the batches of one as duplicates of the other's. A current controller prevents that by
 * giving the cluster a range of ids of its own, and a current broker tells two such producers apart. `hasSiteRange` is
 * true only if both are current. A broker that has not responded causes no warning.
 */
export function producerIdWarnings({ brokers }: MirrorView): string[] {
  const isSafe = [...brokers.values()].every((broker) => 'unknown' in broker || broker.hasSiteRange === true)
  if (isSafe) return []

  return [
    'a node of this cluster runs an earlier release, which can drop the records of a producer that outlives the switch: upgrade it first, or restart the producers as they move',
  ]
}
