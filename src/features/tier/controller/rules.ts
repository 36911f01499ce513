// Joins tiered storage to the controller's own commands. Pure.

import { isTrue } from '../../../base/config/config-value.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { isInternalTopic } from '../../../base/model/internal-topics.ts'
import type { FeatureRules } from '../../../cluster/controller/state.ts'
import { TIER_FIRST_EPOCH, TIERED, validateTieringChange } from '../config/topic-tiering.ts'

export const TIER_RULES: FeatureRules = {
  firstLeaderEpoch: (configs) => Number(configs.get(TIER_FIRST_EPOCH) ?? 0),
  validateConfigs(image, topic, after) {
    const message =
      validateTieringChange(image.configs.ofTopic(topic) ?? new Map(), after) ??
      (isInternalTopic(topic) && isTrue(after, TIERED) ? `The internal topic '${topic}' cannot be tiered.` : null)
    return message === null ? null : { code: ErrorCode.InvalidConfig, message }
  },
}
