// Tells clients where a grown topic has the records of a key. Pure.

import type { KeyRule } from '../../../client/admin/admin-feature.ts'
import { type Growth, isUnfinished, lastStepOf, SPENT } from '../model/growth.ts'
import { movingStepOf } from '../model/key-moves.ts'

export function keyRuleIn(growth: Growth): KeyRule {
  const { hash, steps } = growth
  const partitionCount = lastStepOf(growth).to
  const copyEndOf = (partition: number) => {
    const step = movingStepOf(growth, partition)
    return step === undefined ? 0 : step.cuts[partition % step.from]!
  }
  return {
    hash,
    partitionCount,
    formerCounts: steps.map(({ from }) => from),
    // A parent whose cut is spent has no record left that would have needed a copy.
    copiesRecords: steps.every(({ moves, cuts }) => moves !== undefined || cuts.every((cut) => cut === SPENT)),
    copyEnds: isUnfinished(growth) ? null : Array.from({ length: partitionCount }, (_, each) => copyEndOf(each)),
  }
}
