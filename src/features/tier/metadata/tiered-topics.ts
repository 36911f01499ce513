// Finds the tiered topics in the metadata. Pure.

import { isTrue } from '../../../base/config/config-value.ts'
import { RESOURCE_TOPIC } from '../../../cluster/metadata/configs.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { TIERED } from '../config/topic-tiering.ts'

export function tieredTopics({ configs }: MetadataImage): string[] {
  return [...configs.all()]
    .filter((each) => each.type === RESOURCE_TOPIC && isTrue(each.configs, TIERED))
    .map(({ name }) => name)
}
