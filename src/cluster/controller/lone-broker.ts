// Registers, unfences and elects the only broker of a lone node. No other broker can lead meanwhile, so each partition
// changes only once, before the broker opens it. Pure.
//
// Invariant: a broker's epoch is the offset of its registration's record, so a later incarnation has a higher one.

import { CORDONED_DIRECTORIES_VERSION } from '../../base/config/cordoned-directories.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import type { MetadataRecord } from '../../base/wire/generated/metadata-records.ts'
import type { TopicImage } from '../metadata/topics.ts'
import { validateBrokerEpoch } from './broker-epoch.ts'
import type { CommandOf, ResultOf } from './commands.ts'
import { noChange } from './partition-change.ts'
import type { ControllerState, Outcome, Parts } from './state.ts'

/** This is the value of a BrokerRegistrationChangeRecord. */
const UNFENCED = -1

export function registerLoneBroker(
  state: ControllerState,
  registration: CommandOf<'register-broker'>,
): Outcome<ResultOf<'register-broker'>> {
  const before = state.image.brokers.get(registration.brokerId)
  if (before?.incarnationId === registration.incarnationId) {
    return { records: [], result: { error: null, brokerEpoch: before.epoch } }
  }
  const brokerEpoch = state.nextOffset
  state.sessions.register(registration.brokerId, brokerEpoch, brokerEpoch)
  return {
    records: [
      {
        type: 'RegisterBrokerRecord',
        brokerId: registration.brokerId,
        isMigratingZkBroker: false,
        incarnationId: registration.incarnationId,
        brokerEpoch,
        endPoints: [...registration.endPoints],
        features: [...registration.features],
        rack: registration.rack,
        fenced: true,
        inControlledShutdown: false,
        logDirs: [...registration.logDirs],
        cordonedLogDirs: null,
      },
    ],
    result: { error: null, brokerEpoch },
  }
}

export function unfenceBroker(
  state: ControllerState,
  { brokerId, brokerEpoch }: CommandOf<'unfence-broker'>,
): Outcome<ResultOf<'unfence-broker'>> {
  const error = validateBrokerEpoch(state, brokerId, brokerEpoch)
  if (error !== null) return { records: [], result: { error } }
  if (state.image.brokers.isAlive(brokerId)) return { records: [], result: { error: null } }
  const change = { type: 'BrokerRegistrationChangeRecord', brokerId, brokerEpoch } as const
  const record = { ...change, fenced: UNFENCED, inControlledShutdown: 0, logDirs: [], cordonedLogDirs: null }
  return { records: [record], result: { error: null } }
}

export function changeLogDirs(
  state: ControllerState,
  { brokerId, brokerEpoch, logDirs, cordonedLogDirs }: CommandOf<'change-log-dirs'>,
): Outcome<ResultOf<'change-log-dirs'>> {
  const error = validateBrokerEpoch(state, brokerId, brokerEpoch)
  if (error !== null) return { records: [], result: { error } }
  const change = { type: 'BrokerRegistrationChangeRecord', brokerId, brokerEpoch } as const
  const mayCordon = (state.image.features.get('metadata.version') ?? 0) >= CORDONED_DIRECTORIES_VERSION
  const cordoned = mayCordon && cordonedLogDirs !== undefined ? [...cordonedLogDirs] : null
  const record = { ...change, fenced: 0, inControlledShutdown: 0, logDirs: [...logDirs], cordonedLogDirs: cordoned }
  return { records: [record], result: { error: null } }
}

/**
 * The broker leads every partition that its last incarnation led, or that had no leader meanwhile, if it is in the ISR
 * or the ELR, or is the last known leader (KIP-966). The new leader epoch lets clients detect that records they had
 * read may have been truncated (KIP-320).
 */
export function renewLeaderships(
  { image }: ControllerState,
  { brokerId }: CommandOf<'renew-leaderships'>,
): Outcome<ResultOf<'renew-leaderships'>> {
  function* parts(): Parts {
    for (const topic of image.topics.all()) yield electLeader(topic, brokerId)
  }
  return { records: parts(), result: null }
}

function electLeader(topic: TopicImage, brokerId: number): MetadataRecord[] {
  const records: MetadataRecord[] = []
  for (let partitionId = 0; partitionId < topic.partitions.length; partitionId++) {
    const { leader, isr, eligibleLeaderReplicas, lastKnownElr } = topic.partitions[partitionId]!
    const candidates = isr.length > 0 ? isr : eligibleLeaderReplicas.length > 0 ? eligibleLeaderReplicas : lastKnownElr
    if ((leader !== NO_BROKER && leader !== brokerId) || !candidates.includes(brokerId)) continue
    const record = noChange(topic.topicId, partitionId)
    record.leader = brokerId
    if (isr.length === 0) {
      record.isr = [brokerId]
      record.eligibleLeaderReplicas = eligibleLeaderReplicas.filter((id) => id !== brokerId)
      record.lastKnownElr = []
    }
    records.push(record)
  }
  return records
}
