// Defines the topic config of growth. Pure data.

import type { ConfigFeature } from '../../../base/config/config-feature.ts'
import { oneOf, topicConfig } from '../../../base/config/config-value.ts'

export const growthInConfig = {
  topicConfigs: [
    topicConfig(
      'millrace.growth.strays',
      'STRING',
      'refuse',
      oneOf('refuse', 'accept'),
    )(
      'Whether a topic that has grown with `millrace topic grow` refuses a record whose key belongs in another partition, or accepts it out of order.',
    ),
  ],
} satisfies ConfigFeature
