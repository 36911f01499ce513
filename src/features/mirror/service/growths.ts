// Decides which growth a mirror topic gets, so that its groups wait for the same cuts as those of the source. A mirror
// keeps the offsets of records, so a cut needs no translation. features/growth/README.md explains the terms.
//
// Invariant: a mirror topic gets a child only in the same change as the growth that has added it.
//
// Thread: the mirror's. topics.ts calls these functions in every pass.

import { isDeepStrictEqual } from 'node:util'
import { callBroker } from '../../../client/admin/private-calls.ts'
import { DESCRIBE_GROWTHS } from '../../growth/model/calls.ts'
import { type Growth, type GrowthStep, isUnfinished, lastStepOf, type TopicGrowth } from '../../growth/model/growth.ts'
import type { PassContext } from './pass-context.ts'

/** The part of a topic's change that follows the source's partitions. */
export interface Extent {
  readonly partitionCount: number
  /** It is missing if nothing changes, and has no steps if the source has forgotten its growth. */
  readonly growth?: Growth
}

/**
 * Resolves to the extents that the topics should have. A topic is missing, with a remark, if two of the source's
 * brokers disagree about its partitions, or while a compacted one is being cut. The next pass then tries again.
 */
export async function extentsOf(context: PassContext, names: readonly string[]): Promise<Map<string, Extent>> {
  const { source, metadata, local, remarks } = context
  const extents = new Map<string, Extent>()
  if (names.length === 0) return extents

  const [inSource, here] = await Promise.all([
    source.callAnyBroker((broker) => callBroker(broker, DESCRIBE_GROWTHS, { topics: names })).then(byName),
    callBroker(local.client, DESCRIBE_GROWTHS, { topics: [] }).then(byName),
  ])
  for (const name of names) {
    const partitionCount = metadata.topics.get(name)!.partitions.length
    const described = inSource?.get(name)
    if (inSource !== undefined && described?.partitionCount !== partitionCount) {
      remarks.add('failure', [name], `${name}: the source's brokers do not agree on its partitions yet`)
      continue
    }
    if (described?.growth && awaitsCuts(described.growth)) {
      remarks.add('failure', [name], `${name}: it is growing at the source, and its new partitions are not open yet`)
      continue
    }
    // Apache Kafka and earlier releases describe nothing, and add partitions without order.
    const growth = changedGrowth(described?.growth ?? null, here?.get(name)?.growth ?? null)
    extents.set(name, growth === null ? { partitionCount } : { partitionCount, growth })
  }
  return extents
}

/** After a failover before the cuts, a parent could take strays at offsets that its children have passed. */
function awaitsCuts(growth: Growth): boolean {
  return lastStepOf(growth).moves !== undefined && isUnfinished(growth)
}

/** Returns the growth that the mirror topic should get, or null if it has the right one. */
export function changedGrowth(inSource: Growth | null, here: Growth | null): Growth | null {
  if (inSource === null) return here === null ? null : { hash: here.hash, steps: [] }
  const steps = inSource.steps.map((step, i) => withKnownCuts(step, here?.steps[i]))
  const wanted = { hash: inSource.hash, steps }
  return isDeepStrictEqual(wanted, here) ? null : wanted
}

/** A cut stays when the source has deleted the records before it, because the mirror may still have them. */
function withKnownCuts(step: GrowthStep, here: GrowthStep | undefined): GrowthStep {
  if (here?.from !== step.from || here.to !== step.to) return step
  if (step.moves !== undefined) return here
  const cuts = step.cuts.map((cut, parent) => (cut <= 0 && here.cuts[parent]! >= 0 ? here.cuts[parent]! : cut))
  return { ...step, cuts }
}

function byName(topics: readonly TopicGrowth[] | undefined): Map<string, TopicGrowth> | undefined {
  return topics && new Map(topics.map((each) => [each.topic, each]))
}
