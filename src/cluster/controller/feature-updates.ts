// Decides UpdateFeatures, which raises and lowers finalized feature levels (KIP-584). All updates of a request are
// applied, or none. Pure.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { ELR_FEATURE } from '../../base/model/ids.ts'
import type { MetadataRecord } from '../../base/wire/generated/metadata-records.ts'
import type { ApiError, CommandOf, FeatureUpdate, ResultOf } from './commands.ts'
import { commonInSyncMin } from './eligible-replicas.ts'
import { KRAFT_FEATURE, registeredFeatures } from './feature-levels.ts'
import type { ControllerState, Outcome } from './state.ts'

/**
 * These levels of metadata.version brought new records or fields, so a downgrade below one of them might lose metadata.
 */
const VERSIONS_WITH_NEW_RECORDS = [30, 32, 33]

type Quorum = Pick<CommandOf<'update-features'>, 'voterIds' | 'observerIds'>

export function updateFeatures(
  state: ControllerState,
  { updates, validateOnly, ...quorum }: CommandOf<'update-features'>,
): Outcome<ResultOf<'update-features'>> {
  const records: MetadataRecord[] = []
  for (const update of updates) {
    const error = validateUpdate(state, update, quorum)
    if (error !== null) return { records: [], result: { error } }
    const { name, level } = update
    // The quorum keeps this level in its own control records: see server/api/57-update-features.ts.
    if (name === KRAFT_FEATURE) continue
    if (name === ELR_FEATURE && level > 0) records.unshift(...commonInSyncMin(state))
    records.push({ type: 'FeatureLevelRecord', name, featureLevel: level })
  }
  return { records: validateOnly ? [] : records, result: { error: null } }
}

function validateUpdate(
  state: ControllerState,
  { name, level, direction }: FeatureUpdate,
  quorum: Quorum,
): ApiError | null {
  const invalid = (why: string): ApiError => ({
    code: ErrorCode.InvalidUpdateVersion,
    message: `Invalid update version ${level} for feature ${name}. ${why}`,
  })
  if (direction === 'unknown') return invalid('The controller does not support the given upgrade type.')
  if (level < 0) return invalid('A feature version cannot be less than 0.')
  if (!registeredFeatures.some((each) => each.name === name)) return invalid(`Feature ${name} not found.`)
  const unsupported = unsupportedReason(state, name, level, quorum)
  if (unsupported !== null) return invalid(unsupported)
  const current = name === KRAFT_FEATURE ? (state.settings.kraftVersion ?? 0) : (state.image.features.get(name) ?? 0)
  if (level < current && direction === 'upgrade') {
    return invalid(
      "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade.",
    )
  }
  if (level > current && direction !== 'upgrade') return invalid("Can't downgrade to a newer version.")
  if (name === KRAFT_FEATURE && level < current) return invalid('kraft.version cannot be downgraded.')
  if (name !== 'metadata.version' || level >= current) return null
  if (!VERSIONS_WITH_NEW_RECORDS.some((version) => version > level && version <= current)) return null
  const why =
    direction === 'unsafe-downgrade'
      ? 'Unsafe metadata downgrade is not supported in this version.'
      : 'Refusing to perform the requested downgrade because it might delete metadata information.'
  const message = `Unsupported metadata.version downgrade from ${current} to ${level}. ${why}`
  return { code: ErrorCode.InvalidUpdateVersion, message }
}

interface Range {
  readonly name: string
  readonly minSupportedVersion: number
  readonly maxSupportedVersion: number
}

/** Returns a sentence that names a node which does not support the level, or null if all do. */
function unsupportedReason(
  { image, settings }: ControllerState,
  name: string,
  level: number,
  { voterIds, observerIds }: Quorum,
): string | null {
  const self = settings.cluster?.nodeId
  const local = registeredFeatures.map((each) => ({
    name: each.name,
    minSupportedVersion: each.minVersion,
    maxSupportedVersion: each.maxVersion,
  }))
  const nodes: [who: string, features: readonly Range[]][] = [[`Local controller ${self ?? ''}`.trim(), local]]
  for (const { id, features } of image.brokers.all()) nodes.push([`Broker ${id}`, features])
  // The registration of a removed controller would otherwise block the very level at which it can be unregistered.
  const isGone = (id: number) => observerIds !== undefined && ![...voterIds, ...observerIds].includes(id)
  for (const [id, { features }] of image.controllers)
    if (id !== self && !isGone(id)) nodes.push([`Controller ${id}`, features])
  for (const [who, features] of nodes) {
    const { minSupportedVersion: min, maxSupportedVersion: max } = features.find((each) => each.name === name) ?? {
      minSupportedVersion: 0,
      maxSupportedVersion: 0,
    }
    if (level >= min && level <= max) continue
    return max === 0 ? `${who} does not support this feature.` : `${who} only supports versions ${min}-${max}`
  }
  const unregistered = voterIds.find((id) => id !== self && !image.controllers.has(id))
  return unregistered === undefined
    ? null
    : `controller ${unregistered} has not registered, and may not support this feature`
}
