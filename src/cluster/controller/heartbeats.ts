// Decides BrokerHeartbeat and the expiry of sessions: brokers are unfenced, fenced, and led through a controlled
// shutdown. Pure.

import { CORDONED_DIRECTORIES_VERSION } from '../../base/config/cordoned-directories.ts'
import { isSameValue } from '../../base/lib/same-value.ts'
import { NO_MAJORITY } from '../../base/model/health/verdicts.ts'
import type { MetadataRecord } from '../../base/wire/generated/metadata-records.ts'
import { verdictsOf } from '../metadata/health/verdicts.ts'
import { decideLease } from './balance/leases.ts'
import { addMissingReplicas } from './balance/missing-replicas.ts'
import { validateBrokerEpoch } from './broker-epoch.ts'
import type { CommandOf, ResultOf } from './commands.ts'
import { enforce } from './health/enforcement.ts'
import { hear } from './health/hearing.ts'
import { isLeaderless, updatePartitions } from './partition-updates.ts'
import { type ControllerState, type Outcome, PAUSE } from './state.ts'

type Heartbeat = CommandOf<'heartbeat'>
type Changes = Generator<readonly MetadataRecord[], void>
/** A `stopped` broker is fenced, and may end its process. */
type Phase = 'fenced' | 'serving' | 'stopping' | 'stopped'

/** These are the values of a BrokerRegistrationChangeRecord. */
const FENCE = 1
const UNFENCE = -1
const SHUTS_DOWN = 1

export function heartbeat(state: ControllerState, request: Heartbeat, nowMs: number): Outcome<ResultOf<'heartbeat'>> {
  const { brokerId, brokerEpoch, currentMetadataOffset } = request
  const error = validateBrokerEpoch(state, brokerId, brokerEpoch)
  if (error !== null) return { records: [], result: { error } }
  const { sessions } = state
  const before = phaseOf(state, brokerId)
  const lost = lostDirectories(state, request)
  // The partitions of a failed directory move first. The state that the broker wants waits for its next heartbeat.
  const after = lost.length > 0 ? before : nextPhase(state, request, before)
  sessions.onHeartbeat(brokerId, currentMetadataOffset, nowMs)
  sessions.onLinks(request)
  const waitingLeaders = sessions.leadersWaitingFor(brokerId, state.image)
  const brokenLinks = sessions.brokenLinks(state.image)
  const claim = request.leaseClaims?.[0]
  const lease = claim === undefined ? null : decideLease(state, brokerId, claim)
  const hearing = hear(state, request, nowMs)
  const result = {
    error: null,
    isCaughtUp: currentMetadataOffset >= sessions.get(brokerId)!.registeredOffset,
    isFenced: after === 'fenced' || after === 'stopped',
    shouldShutDown: after === 'stopped',
    ...(lease !== null && { leaseResponses: [lease.response] }),
    // Only a broker that some other cannot reach has a use for them.
    ...(brokenLinks.some(({ to }) => to === brokerId) && { brokenLinks }),
    ...(waitingLeaders.length > 0 && { waitingLeaders }),
    ...(request.health && { time: hearing.time ?? { majorityMs: NO_MAJORITY } }),
  }
  function* changes(): Changes {
    if (lease !== null && lease.records.length > 0) yield lease.records
    if (hearing.records.length > 0) yield* [hearing.records, PAUSE]
    yield* changesBy(state, request, before, after, lost)
    if (after === 'serving') yield* addMissingReplicas(state)
    if (before !== 'serving' || after !== 'serving') return
    // The image must show a lease that has just ended, or that has just been granted.
    if (verdictsOf(state.image).byNode.size > 0) yield PAUSE
    yield* enforce(state, brokerId, nowMs)
    if (lease !== null && state.passes.get(brokerId)?.needsLease)
      result.leaseResponses = [{ ...lease.response, isRecalled: true }]
  }
  return {
    records: changes(),
    result,
    onDecided: (lastOffset) => sessions.setShutdown(brokerId, after === 'stopping' ? lastOffset : null),
  }
}

function* changesBy(
  state: ControllerState,
  request: Heartbeat,
  before: Phase,
  after: Phase,
  lost: readonly string[],
): Changes {
  if (lost.length > 0) yield* loseDirectories(state, request, lost)
  else if (before !== after) yield* moveTo(state, request.brokerId, after)
  yield cordonDirectories(state, request)
}

function phaseOf({ image, sessions }: ControllerState, brokerId: number): Phase {
  if (image.brokers.get(brokerId)!.fenced) return 'fenced'
  return sessions.get(brokerId)!.shutdownOffset === null ? 'serving' : 'stopping'
}

function nextPhase(state: ControllerState, request: Heartbeat, phase: Phase): Phase {
  const { brokerId, wantFence, wantShutDown, currentMetadataOffset } = request
  const session = state.sessions.get(brokerId)!
  switch (phase) {
    case 'fenced':
      if (wantShutDown) return 'stopped'
      return !wantFence && currentMetadataOffset >= session.registeredOffset ? 'serving' : 'fenced'
    case 'serving':
      if (wantFence) return wantShutDown ? 'stopped' : 'fenced'
      if (!wantShutDown) return 'serving'
      return leadsAny(state, brokerId) ? 'stopping' : 'stopped'
    default: {
      // Until all brokers know the new leaders, one of them may still send clients to this broker.
      const isKnown = session.shutdownOffset! <= state.sessions.lowestActiveOffset(state.image)
      return !leadsAny(state, brokerId) && isKnown ? 'stopped' : 'stopping'
    }
  }
}

function leadsAny({ image }: ControllerState, brokerId: number): boolean {
  for (const { partitions } of image.topics.all()) {
    if (partitions.some(({ leader }) => leader === brokerId)) return true
  }
  return false
}

/**
 * If this controller fails over in between, the next one continues: in `bootstrap` for an unfenced broker, and
 * otherwise at the broker's next heartbeat or at the expiry of its session.
 */
function* moveTo(state: ControllerState, brokerId: number, phase: Phase): Changes {
  switch (phase) {
    case 'fenced':
    case 'stopped':
      yield* fence(state, brokerId)
      break
    case 'serving':
      state.missingReplicas.mayBeDue = true
      yield [registrationChange(state, brokerId, { fenced: UNFENCE })]
      yield* updatePartitions(state, { returning: brokerId }, isLeaderless)
      break
    case 'stopping':
      if (!state.image.brokers.get(brokerId)!.inControlledShutdown) {
        yield [registrationChange(state, brokerId, { inControlledShutdown: SHUTS_DOWN })]
      }
      yield* updatePartitions(state, { leaving: brokerId }, ({ isr }) => isr.includes(brokerId))
  }
}

/**
 * The caller has made sure that the broker's process is gone, so it is fenced without waiting for its session to
 * expire.
 */
export function brokerDied(
  state: ControllerState,
  { brokerId, brokerEpoch }: CommandOf<'broker-died'>,
): Outcome<ResultOf<'broker-died'>> {
  const error = validateBrokerEpoch(state, brokerId, brokerEpoch)
  if (error !== null) return { records: [], result: { error } }
  state.sessions.end(brokerId)
  return { records: fence(state, brokerId), result: { error: null } }
}

/**
 * A broker that is fenced already can still be in an ISR, if a reassignment was cancelled and no other replica was
 * left.
 */
export function* fence(state: ControllerState, brokerId: number): Changes {
  yield* updatePartitions(state, { leaving: brokerId }, ({ isr }) => isr.includes(brokerId))
  if (!state.image.brokers.get(brokerId)!.fenced) yield [registrationChange(state, brokerId, { fenced: FENCE })]
}

function lostDirectories({ image }: ControllerState, { brokerId, offlineLogDirs }: Heartbeat): readonly string[] {
  return image.brokers.get(brokerId)!.logDirs.filter((directory) => offlineLogDirs.includes(directory))
}

function* loseDirectories(state: ControllerState, { brokerId }: Heartbeat, lost: readonly string[]): Changes {
  const { logDirs } = state.image.brokers.get(brokerId)!
  yield* updatePartitions(state, { leaving: brokerId }, ({ directories }) =>
    directories.some((id) => lost.includes(id)),
  )
  yield [registrationChange(state, brokerId, { logDirs: logDirs.filter((directory) => !lost.includes(directory)) })]
}

function cordonDirectories(state: ControllerState, { brokerId, cordonedLogDirs }: Heartbeat): MetadataRecord[] {
  const isSupported = (state.image.features.get('metadata.version') ?? 0) >= CORDONED_DIRECTORIES_VERSION
  if (!isSupported || cordonedLogDirs === null) return []
  const known = state.image.brokers.get(brokerId)!.cordonedLogDirs
  const isSame = known !== null && isSameValue([...new Set(known)].sort(), [...new Set(cordonedLogDirs)].sort())
  return isSame ? [] : [registrationChange(state, brokerId, { cordonedLogDirs: [...cordonedLogDirs] })]
}

interface RegistrationChange {
  readonly fenced?: number
  readonly inControlledShutdown?: number
  readonly logDirs?: string[]
  readonly cordonedLogDirs?: string[]
}

function registrationChange(state: ControllerState, brokerId: number, change: RegistrationChange): MetadataRecord {
  return {
    type: 'BrokerRegistrationChangeRecord',
    brokerId,
    brokerEpoch: state.image.brokers.get(brokerId)!.epoch,
    fenced: 0,
    inControlledShutdown: 0,
    logDirs: [],
    cordonedLogDirs: null,
    ...change,
  }
}
