// Decides the first command of each controller epoch. It gives a new cluster its features, and finishes what the
// previous controller left undone. Pure.

import { ELR_FEATURE } from '../../base/model/ids.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import { DEFAULT_MODE } from '../metadata/balance-state.ts'
import { copyRepairs } from '../metadata/config-copies.ts'
import type { CommandOf } from './commands.ts'
import { commonInSyncMin, isElrEnabled } from './eligible-replicas.ts'
import {
  GROUP_FEATURES,
  METADATA_VERSION,
  TRANSACTION_FEATURE,
  TRANSACTION_VERSION,
  VERSION_FEATURE,
} from './feature-levels.ts'
import { fence } from './heartbeats.ts'
import { isLeaderless, updatePartitions } from './partition-updates.ts'
import { skipLostProducerIds } from './producer-ids.ts'
import { type ControllerState, type Outcome, PAUSE } from './state.ts'

/**
 * The previous controller may have stopped within a metadata transaction, which is then aborted. Or it has unfenced a
 * broker without yet electing it for all leaderless partitions.
 */
export function bootstrap(state: ControllerState, command: CommandOf<'bootstrap'>): Outcome<null> {
  function* changes(): Generator<readonly AnyMetadataRecord[], void> {
    yield firstRecords(state, command)
    if (command.isRescued) yield* fenceLostNodes(state)
    yield* updatePartitions(state, {}, isLeaderless)
    for (const repair of copyRepairs(state.image)) yield [repair]
  }
  // On a lone node, a separate command elects the leaders.
  const isLone = (state.settings.cluster ?? null) === null
  return { records: isLone ? firstRecords(state, command) : changes(), result: null }
}

/**
 * The brokers of the lost controllers leave every ISR before this node's broker registers again. Otherwise this broker
 * would leave first, and its partitions would wait for nodes that never come back.
 */
function* fenceLostNodes(state: ControllerState): Generator<readonly AnyMetadataRecord[], void> {
  const { image, sessions, settings } = state
  for (const id of image.controllers.keys()) {
    if (id === settings.cluster!.nodeId || !image.brokers.isAlive(id)) continue
    sessions.end(id)
    yield* fence(state, id)
    // The next broker must see the ISRs without this one.
    yield PAUSE
  }
}

function firstRecords(state: ControllerState, command: CommandOf<'bootstrap'>): readonly AnyMetadataRecord[] {
  const { image } = state
  const records: AnyMetadataRecord[] = []
  if (image.inTransaction) {
    records.push({ type: 'AbortTransactionRecord', reason: 'the leader that began it has stopped' })
  }
  const isNew = !image.features.has(VERSION_FEATURE)
  const given = isNew ? (command.records ?? []) : []
  // A formatted directory names all feature levels itself.
  const isUnformatted =
    isNew && !given.some((each) => each.type === 'FeatureLevelRecord' && each.name === VERSION_FEATURE)
  if (isUnformatted) {
    records.push({ type: 'FeatureLevelRecord', name: VERSION_FEATURE, featureLevel: METADATA_VERSION })
    records.push({ type: 'FeatureLevelRecord', name: TRANSACTION_FEATURE, featureLevel: TRANSACTION_VERSION })
    for (const name of GROUP_FEATURES) records.push({ type: 'FeatureLevelRecord', name, featureLevel: 1 })
  }
  records.push(...given)
  const isCluster = (state.settings.cluster ?? null) !== null
  if (isCluster && !isElrEnabled(state) && (isUnformatted || hasServedAlone(state))) {
    records.push({ type: 'FeatureLevelRecord', name: ELR_FEATURE, featureLevel: 1 })
  }
  const enablesElr = (record: AnyMetadataRecord) =>
    record.type === 'FeatureLevelRecord' && record.name === ELR_FEATURE && record.featureLevel > 0
  if (isElrEnabled(state) || records.some(enablesElr)) records.push(...commonInSyncMin(state))
  if (state.settings.cluster?.hasBalancer && (isNew || hasServedAlone(state)))
    records.push(DEFAULT_MODE.record({}, 'auto'))
  return [...records, ...skipLostProducerIds(state, command)]
}

/** Recognizes a former lone node that now starts a cluster: only a lone node's controller never registers. */
function hasServedAlone({ image: { brokers, controllers }, settings }: ControllerState): boolean {
  return controllers.size === 0 && brokers.count === 1 && brokers.get(settings.cluster!.nodeId) !== undefined
}
