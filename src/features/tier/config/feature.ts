// Joins tiered storage to the settings and the topic configs. Pure.

import type { ConfigFeature, Resolution } from '../../../base/config/config-feature.ts'
import type { TierValues } from './resolve-tier.ts'
import { resolveTier } from './resolve-tier.ts'
import { OWN_TIER_DEFINITIONS, TIER_DEFINITIONS } from './tier-definitions.ts'
import { TIER_TOPIC_CONFIGS } from './topic-configs.ts'
import { validateTiering } from './topic-tiering.ts'

export const tierInConfig = {
  kafkaSettings: TIER_DEFINITIONS,
  settings: OWN_TIER_DEFINITIONS,
  topicConfigs: TIER_TOPIC_CONFIGS,
  validateTopicConfigs: validateTiering,
  resolve: ({ values, report }: Resolution<TierValues>) => ({
    /** This is null for a node without a store for tiered topics. */
    tier: resolveTier(values, report),
    'remote.log.storage.system.enable': Boolean(values['millrace.tier.url']),
  }),
} satisfies ConfigFeature
