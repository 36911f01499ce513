// Describes the state that travels with a topic, from a thread's image: see client/admin/travelling-state.ts. Pure.

import type { Uuid } from '../../base/model/uuid.ts'
import type { ImageView } from './image.ts'

/**
 * Returns the members that a feature adds to a topic's stored description, or null. `partitions` replaces the number
 * that clients are told.
 */
export type DescribeTravelling = (image: ImageView, topicId: Uuid) => { readonly partitions?: number } | null

export function describeTravellingOf(
  features: readonly { readonly describeTravelling?: DescribeTravelling }[],
): DescribeTravelling {
  return (image, topicId) => Object.assign({}, ...features.map((each) => each.describeTravelling?.(image, topicId)))
}
