// Refuses a reset that would take a group back before a parent's cut without the parent's children. The group would
// get the older records of the keys that have moved once more, and never their newer ones.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { Place, PlannedReset } from '../../../client/admin/admin-feature.ts'
import { type Client, RefusedError } from '../../../client/client.ts'
import { nameOf } from '../../../client/partitions.ts'
import { type Cut, childrenOf, cutsBefore } from '../model/growth.ts'
import { grownTopicsAt } from './state.ts'

/** `places` are all offsets of the group. A released group has given up the order, and may be reset in any way. */
export async function requireChildrenInReset(
  broker: Client,
  group: string,
  resets: readonly PlannedReset[],
  places: readonly Place[],
): Promise<void> {
  const byName = new Map(resets.map((reset) => [nameOf(reset), reset]))
  const rewound = new Set(resets.filter(goesBack).map(({ topic }) => topic))
  const leftOut = places.filter((place) => rewound.has(place.topic) && place.offset > 0 && !byName.has(nameOf(place)))
  const readPartitions = new Set(leftOut.map(nameOf))
  const topics = [...new Set(leftOut.map(({ topic }) => topic))]

  for (const { topic, growth, released } of await grownTopicsAt(broker, topics)) {
    const releasedUpTo = released.find((each) => each.group === group)?.upTo ?? 0
    const isCrossed = ({ from, parent, cut }: Cut) => {
      const reset = byName.get(nameOf({ topic, partition: parent }))
      return from >= releasedUpTo && reset !== undefined && goesBack(reset) && reset.newOffset < cut
    }
    const children = childrenOf(growth).filter(
      (partition) => readPartitions.has(nameOf({ topic, partition })) && cutsBefore(growth, partition).some(isCrossed),
    )
    if (children.length === 0) continue
    const message =
      `${group}: ${topic} has grown, and ${topic}:${children.join(',')} have newer records of keys that this would ` +
      'read again. Reset those partitions too, or release the group with `millrace topic grow --release`'
    throw new RefusedError(ErrorCode.PolicyViolation, message)
  }
}

function goesBack({ currentOffset, newOffset }: PlannedReset): boolean {
  return currentOffset !== null && newOffset < currentOffset
}
