// Stores that clients are not told of a topic's last partitions yet, so that a feature can fill them first. Pure.
//
// The entry comes before the records of those partitions, and they are shown when it is removed.

import { json, TypedState, WORD } from './typed-state.ts'

export interface Hiding {
  /** The number of partitions that clients are told. */
  readonly shownCount: number
  /** The feature that hides the partitions may store more. */
  readonly [member: string]: unknown
}

export const HIDING = new TypedState({
  name: 'millrace.growth.<topicId>.hidden',
  key: { topicId: WORD },
  value: json<Hiding>(),
  goesWithTopic: true,
})
