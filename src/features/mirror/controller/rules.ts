// Joins mirrors to the controller's own commands. Pure.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { hasJumped, MIRROR_RANGES, siteRangeStart } from '../../../base/model/producer-ids.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { ApiError, Registration } from '../../../cluster/controller/commands.ts'
import { configRecords } from '../../../cluster/controller/configs/config-changes.ts'
import type { ControllerState, FeatureRules, Outcome } from '../../../cluster/controller/state.ts'
import type { ResourceConfigs } from '../../../cluster/metadata/configs.ts'
import { RESOURCE_TOPIC } from '../../../cluster/metadata/configs.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { allMirrors, dueFences, hasMirrorState, MIRROR_STATES, mirrorStateOf } from '../metadata/mirrors.ts'
import { isLocalConfig, isReadOnly, readOnlyMessage } from '../model/mirror.ts'
import { mirrorDeletionRecords } from './mirrors.ts'

export const MIRROR_RULES: FeatureRules = {
  states: MIRROR_STATES,
  // Old data may have mirrors without a site range.
  whenActive: (image, newUuid) => (hasMirrorState(image) ? (state) => ensureSiteRange(state, newUuid()) : null),
  validateBroker,
  validateConfigs,
  whyReadOnly,
  validateDeletion,
  deletionRecords: mirrorDeletionRecords,
}

/** A cluster jumps only once: see base/model/producer-ids.ts. `seed` is random. */
export function ensureSiteRange({ image }: ControllerState, seed: Uuid): Outcome<null> {
  if (hasJumped(image.nextProducerId)) return { records: [], result: null }
  const nextProducerId = siteRangeStart(seed, MIRROR_RANGES)
  return { records: [{ type: 'ProducerIdsRecord', brokerId: -1, brokerEpoch: -1, nextProducerId }], result: null }
}

/** A broker without the tag would let producers write to a mirror topic. */
function validateBroker(
  image: MetadataImage,
  { knowsMirrors }: Registration & { knowsMirrors?: boolean },
): ApiError | null {
  if (knowsMirrors || !allMirrors(image).topics.some(({ state }) => isReadOnly(state))) return null
  const message = 'The cluster has mirror topics, and the broker does not know that they are read-only.'
  return { code: ErrorCode.UnsupportedVersion, message }
}

function validateConfigs(image: MetadataImage, topic: string, after: ResourceConfigs): ApiError | null {
  const reason = whyReadOnly(image, topic)
  if (reason === null) return null
  const changed = [...configRecords(RESOURCE_TOPIC, topic, image.configs.ofTopic(topic) ?? new Map(), after)]
  const copied = changed.find(({ name }) => !isLocalConfig(name))
  return copied ? { code: ErrorCode.PolicyViolation, message: `${copied.name} follows the source. ${reason}` } : null
}

/** The topic's state is all that remembers to lift the fence, so without it neither site would take records. */
function validateDeletion(image: MetadataImage, topic: string): ApiError | null {
  const state = mirrorStateOf(image, topic)
  if (state === null || !['promoting', 'mirroring', 'paused'].includes(state.phase)) return null
  if (!dueFences(image).includes(image.topics.byName(topic)!.topicId)) return null
  const message =
    `A promotion has fenced ${topic} in ${state.source}. First call it off with \`millrace mirror resume ` +
    `${state.source}\`, or end it with \`millrace mirror failover ${state.source}\`.`
  return { code: ErrorCode.PolicyViolation, message }
}

function whyReadOnly(image: MetadataImage, topic: string): string | null {
  const state = mirrorStateOf(image, topic)
  return isReadOnly(state) ? readOnlyMessage(topic, state) : null
}
