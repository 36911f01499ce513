// Joins growth to the controller's own commands. Pure.

import type { FeatureRules } from '../../../cluster/controller/state.ts'
import { additionRecord, GROWTH_STATES } from '../metadata/growths.ts'
import { mirroredGrowthRecords } from './mirrored-growth.ts'
import { validateGrownConfigs, validatePlainAddition, validateUnawareBroker } from './obstacles.ts'

export const GROWTH_RULES: FeatureRules = {
  states: GROWTH_STATES,
  validateBroker: (image, { features }) => validateUnawareBroker(image, features),
  validateConfigs: validateGrownConfigs,
  validateAddition: validatePlainAddition,
  // Groups begin the recorded partitions at their first records.
  additionRecords: (image, topicId, addition) => [additionRecord(image, topicId, addition)],
  arrivalRecords: mirroredGrowthRecords,
}
