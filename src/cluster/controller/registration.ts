// Decides BrokerRegistration, ControllerRegistration, UnregisterBroker and UnregisterController. Pure.
//
// Invariant: a broker's epoch is the offset of its registration's first record, so a later incarnation has a higher
// one.

import { isReserved } from '../../base/model/directory-ids.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { type RegisteredRanges, whyTooOld } from '../../base/model/peers.ts'
import type { MetadataRecord, RegisterBrokerRecord } from '../../base/wire/generated/metadata-records.ts'
import type { BrokerImage } from '../metadata/brokers.ts'
import { leaseEnd } from '../metadata/leader-leases.ts'
import type { PartitionImage, TopicImage } from '../metadata/topics.ts'
import { forgetState, restoreState } from './balance/removed-brokers.ts'
import type { ApiError, CommandOf, Registration, ResultOf } from './commands.ts'
import { validateUnprotectingBroker } from './deletion-protection.ts'
import { isElrEnabled } from './eligible-replicas.ts'
import { KRAFT_FEATURE, UNREGISTER_CONTROLLER_VERSION, VERSION_FEATURE } from './feature-levels.ts'
import { registerLoneBroker } from './lone-broker.ts'
import { updatePartitions } from './partition-updates.ts'
import type { ClusterSettings, ControllerState, Outcome } from './state.ts'
import { refusalBy } from './state.ts'

export function registerBroker(
  state: ControllerState,
  registration: CommandOf<'register-broker'>,
  nowMs: number,
): Outcome<ResultOf<'register-broker'>> {
  const cluster = state.settings.cluster ?? null
  if (cluster === null) return registerLoneBroker(state, registration)
  const error = validateRegistration(state, registration, cluster, nowMs)
  if (error !== null) return { records: [], result: { error } }
  const { brokerId, incarnationId } = registration
  const before = state.image.brokers.get(brokerId)
  const isAmended = before?.incarnationId === incarnationId
  const brokerEpoch = isAmended ? before.epoch : state.nextOffset
  const record: RegisterBrokerRecord = {
    type: 'RegisterBrokerRecord',
    brokerId,
    isMigratingZkBroker: false,
    incarnationId,
    brokerEpoch,
    endPoints: [...registration.endPoints],
    features: [...registration.features],
    rack: registration.rack,
    fenced: isAmended ? before.fenced : true,
    inControlledShutdown: isAmended ? before.inControlledShutdown : false,
    logDirs: [...registration.logDirs],
    cordonedLogDirs: null,
  }
  // The registration comes last. If the rest is lost with this controller, the broker registers again.
  function* changes(): Generator<readonly MetadataRecord[], void> {
    if (!isAmended) yield* afterStop(state, brokerId, lossOf(registration, before))
    yield [...restoreState(state.image, brokerId, registration.logDirs), record]
  }
  return {
    records: changes(),
    result: { error: null, brokerEpoch },
    onDecided: (lastOffset) => state.sessions.register(brokerId, brokerEpoch, lastOffset),
  }
}

/**
 * Returns a test for the topics in which a broker may lack records that it acknowledged. `before` is its last
 * registration.
 */
function lossOf(
  { previousBrokerEpoch = null, incompleteBrokerEpoch, unprovenTopics = [], idleRuns = [] }: Registration,
  before: BrokerImage | undefined,
): (topic: TopicImage) => boolean {
  const isKnown =
    before !== undefined &&
    (before.epoch === previousBrokerEpoch ||
      before.epoch === incompleteBrokerEpoch ||
      idleRuns.includes(before.incarnationId))
  if (!isKnown) return () => true
  const unproven = new Set(unprovenTopics)
  return ({ topicId }) => unproven.has(topicId)
}

/** A new incarnation leaves every ISR, and so leads nothing. */
function afterStop(
  state: ControllerState,
  brokerId: number,
  lacksRecords: (topic: TopicImage) => boolean,
): Generator<readonly MetadataRecord[], void> {
  if (!isElrEnabled(state)) {
    return updatePartitions(state, { leaving: brokerId }, ({ isr }) => isr.includes(brokerId))
  }
  const concerns = isEligible(brokerId)
  return updatePartitions(
    state,
    { leaving: brokerId, lacksRecords },
    (partition, topic) => partition.isr.includes(brokerId) || (concerns(partition) && lacksRecords(topic)),
  )
}

/** Selects the partitions that have the broker in the ISR or the ELR. */
function isEligible(brokerId: number): (partition: PartitionImage) => boolean {
  return ({ isr, eligibleLeaderReplicas }) => isr.includes(brokerId) || eligibleLeaderReplicas.includes(brokerId)
}

function validateRegistration(
  state: ControllerState,
  registration: Registration,
  cluster: ClusterSettings,
  nowMs: number,
): ApiError | null {
  const { brokerId, clusterId, incarnationId } = registration
  if (clusterId !== cluster.clusterId) {
    const message = `Expected cluster ID ${cluster.clusterId}, but got cluster ID ${clusterId}`
    return { code: ErrorCode.InconsistentClusterId, message }
  }
  const before = state.image.brokers.get(brokerId)
  const isSuccessor = before !== undefined && before.incarnationId !== incarnationId
  if (isSuccessor && incarnationId !== cluster.incarnationId && state.sessions.isValid(brokerId, nowMs)) {
    const message = `Another broker is registered as ${brokerId}. After a restart, try again until the session of the last run ends.`
    return { code: ErrorCode.DuplicateBrokerRegistration, message }
  }
  if (registration.isMigratingZkBroker) {
    const message = 'A broker that migrates from ZooKeeper cannot register.'
    return { code: ErrorCode.BrokerIdNotRegistered, message }
  }
  return (
    validateRelease(brokerId, registration.features) ??
    refusalBy(state, (rules) => rules.validateBroker?.(state.image, registration)) ??
    validateUnprotectingBroker(state.image, registration.features) ??
    validateDirectories(state, registration) ??
    validateFeatures(state, registration)
  )
}

/** Only a node that registers is judged. The stored registrations of old data keep no node from starting. */
function validateRelease(nodeId: number, features: RegisteredRanges): ApiError | null {
  const message = whyTooOld(nodeId, features)
  return message === null ? null : { code: ErrorCode.UnsupportedVersion, message }
}

function validateDirectories({ image }: ControllerState, { brokerId, logDirs }: Registration): ApiError | null {
  const invalid = (message: string): ApiError => ({ code: ErrorCode.InvalidRegistration, message })
  if (logDirs.length === 0) return invalid('No directories specified in request')
  if (logDirs.some(isReserved)) return invalid('Reserved directory ID in request')
  if (new Set(logDirs).size !== logDirs.length) return invalid('Duplicate directory ID in request')
  for (const { id, logDirs: taken } of image.brokers.all()) {
    const directory = id === brokerId ? undefined : logDirs.find((each) => taken.includes(each))
    if (directory !== undefined) return invalid(`Broker ${id} is already registered with directory ${directory}`)
  }
  return null
}

/** A broker must support every finalized feature level. A feature that it does not name counts as level 0. */
function validateFeatures({ image, settings }: ControllerState, { features }: Registration): ApiError | null {
  if (!features.some(({ name }) => name === 'metadata.version')) {
    const message = "Request features do not contain 'metadata.version'"
    return { code: ErrorCode.InvalidRegistration, message }
  }
  const levels = new Map([...image.features, [KRAFT_FEATURE, settings.kraftVersion ?? 0]])
  for (const name of new Set([...features.map((each) => each.name), ...levels.keys()])) {
    const level = levels.get(name) ?? 0
    const { minSupportedVersion: min, maxSupportedVersion: max } = features.find((each) => each.name === name) ?? {
      minSupportedVersion: 0,
      maxSupportedVersion: 0,
    }
    if (level >= min && level <= max) continue
    const message =
      `Unable to register because the broker does not support finalized version ${level} of ${name}. ` +
      `The broker wants a version between ${min} and ${max}, inclusive.`
    return { code: ErrorCode.UnsupportedVersion, message }
  }
  return null
}

export function unregisterBroker(
  state: ControllerState,
  { brokerId }: CommandOf<'unregister-broker'>,
): Outcome<ResultOf<'unregister-broker'>> {
  const broker = state.image.brokers.get(brokerId)
  if (broker === undefined) {
    const message = `Broker ID ${brokerId} is not currently registered`
    return { records: [], result: { error: { code: ErrorCode.BrokerIdNotRegistered, message } } }
  }
  if ((state.settings.cluster ?? null) === null && !broker.fenced) {
    const message = `Broker ${brokerId} is this node, and it is running`
    return { records: [], result: { error: { code: ErrorCode.InvalidRequest, message } } }
  }
  function* changes(): Generator<readonly MetadataRecord[], void> {
    yield* updatePartitions(state, { leaving: brokerId }, isEligible(brokerId))
    yield [
      { type: 'UnregisterBrokerRecord', brokerId, brokerEpoch: broker!.epoch },
      ...forgetState(state.image, broker!),
      ...leaseEnd(state.image, brokerId),
    ]
  }
  return {
    records: changes(),
    result: { error: null },
    onDecided: () => state.sessions.remove(brokerId),
  }
}

export function registerController(
  _state: ControllerState,
  { controllerId, incarnationId, listeners, features }: CommandOf<'register-controller'>,
): Outcome<ResultOf<'register-controller'>> {
  const error = validateRelease(controllerId, features)
  if (error !== null) return { records: [], result: { error } }
  const record: MetadataRecord = {
    type: 'RegisterControllerRecord',
    controllerId,
    incarnationId,
    zkMigrationReady: false,
    endPoints: [...listeners],
    features: [...features],
  }
  return { records: [record], result: { error: null } }
}

/** A controller that still runs registers again. */
export function unregisterController(
  { image, settings }: ControllerState,
  { controllerId }: CommandOf<'unregister-controller'>,
): Outcome<ResultOf<'unregister-controller'>> {
  const rejected = (code: ErrorCode, message: string) => ({ records: [], result: { error: { code, message } } })
  if (controllerId === settings.cluster?.nodeId)
    return rejected(ErrorCode.InvalidRequest, `Controller ${controllerId} is the active one`)
  if ((image.features.get(VERSION_FEATURE) ?? 0) < UNREGISTER_CONTROLLER_VERSION)
    return rejected(
      ErrorCode.UnsupportedVersion,
      `Unregistering a controller needs ${VERSION_FEATURE}=${UNREGISTER_CONTROLLER_VERSION}`,
    )
  if (!image.controllers.has(controllerId))
    return rejected(ErrorCode.ControllerIdNotRegistered, `Controller ${controllerId} is not registered`)
  return { records: [{ type: 'UnregisterControllerRecord', controllerId }], result: { error: null } }
}
