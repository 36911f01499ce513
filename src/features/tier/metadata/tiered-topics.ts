// Finds the tiered topics in the metadata. Pure.

import { RESOURCE_TOPIC } from '../../../cluster/metadata/configs.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { isTrue, TIERED } from '../config/topic-tiering.ts'

export function tieredTopics({ configs }: MetadataImage): string[] {
  return [...configs.all()]
    .filter((each) => each.type === RESOURCE_TOPIC && isTrue(each.configs, TIERED))
    .map(({ name }) => name)
}
