// UpdateFeatures (key 57), versions 0-2: changes the finalized feature levels (KIP-584). Runs on the control thread.
//
//   v1  safe and unsafe downgrades, validateOnly     v2  no results for single features

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { updateFeaturesCodec } from '../../base/wire/generated/57-update-features.ts'
import type { CommandOf, FeatureUpdate, ResultOf } from '../../cluster/controller/commands.ts'
import { KRAFT_FEATURE } from '../../cluster/controller/feature-levels.ts'
import { type ControlContext, defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

const RESULTS_VERSION_MAX = 1
/** Indexed by the upgrade type on the wire. */
const DIRECTIONS: readonly FeatureUpdate['direction'][] = ['unknown', 'upgrade', 'safe-downgrade', 'unsafe-downgrade']

export const updateFeatures = defineControlApi(
  updateFeaturesCodec,
  async ({ featureUpdates, validateOnly }, context) => {
    const updates = featureUpdates.map(({ feature, maxVersionLevel, upgradeType }) => ({
      name: feature,
      level: maxVersionLevel,
      direction: DIRECTIONS[upgradeType] ?? 'unknown',
    }))
    // A single node's controller has no listeners and does not register.
    const voterIds = context.quorum().voters.flatMap(({ id, endpoints }) => (endpoints.length === 0 ? [] : id))
    const observerIds = context.quorum().observers.map(({ id }) => id)
    const { error } = await update({ updates, validateOnly, voterIds, observerIds }, context)
    if (error !== null) {
      const message = `The update failed for all features since the following feature had an error: ${error.message}`
      return { ...errorFields({ code: error.code, message }), results: [] }
    }
    const hasResults = context.apiVersion <= RESULTS_VERSION_MAX
    const results = hasResults ? updates.map(({ name }) => ({ feature: name, ...errorFields(null) })) : []
    return { errorCode: ErrorCode.None, errorMessage: null, results }
  },
  { clusterOperation: Operation.Alter, errorResponse: (error) => ({ ...errorFields(error), results: [] }) },
)

/**
 * The quorum stores kraft.version itself. Updates are all or nothing, so it is raised only after the controller has
 * validated them all.
 */
async function update(
  command: CommandOf<'update-features'>,
  { submit, nameVoters }: Pick<ControlContext, 'submit' | 'nameVoters'>,
): Promise<ResultOf<'update-features'>> {
  const { updates, validateOnly } = command
  if (updates.some(({ name, level }) => name === KRAFT_FEATURE && level === 1)) {
    const trial = await submit('update-features', { ...command, validateOnly: true })
    const error = trial.error ?? (await nameVoters(validateOnly))
    if (error !== null) return { error }
  }
  return submit('update-features', command)
}
