// The part of a heartbeat that concerns the nodes' health: it is judged, and the verdicts are stored. Pure.

import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { VERDICT, verdictsOf } from '../../metadata/health/verdicts.ts'
import type { CommandOf } from '../commands.ts'
import type { ControllerState } from '../state.ts'
import type { ClusterTime } from './judge.ts'

export interface Hearing {
  readonly time: ClusterTime | null
  readonly records: readonly MetadataRecord[]
}

export function hear(state: ControllerState, request: CommandOf<'heartbeat'>, nowMs: number): Hearing {
  const { image, judge, settings } = state
  const { brokerId, health, controllerWallMs } = request
  const ownId = settings.cluster?.nodeId
  if (ownId !== undefined && controllerWallMs !== undefined) judge.noteClock(ownId, controllerWallMs, nowMs)
  if (health?.[0] !== undefined) judge.noteReport(brokerId, health[0], nowMs)

  const majorityMs = judge.majorityMs(nowMs)
  const records = VERDICT.changes(image, { nodeId: brokerId }, judge.verdictOn(request, majorityMs, nowMs))
  // Of the nodes that are no brokers, only the active controller is judged.
  for (const nodeId of new Set([ownId, ...verdictsOf(image).byNode.keys()])) {
    if (nodeId === undefined || image.brokers.get(nodeId) !== undefined) continue
    const verdict = nodeId === ownId ? judge.verdictOn({ brokerId: nodeId, health: [] }, majorityMs, nowMs) : null
    records.push(...VERDICT.changes(image, { nodeId }, verdict))
  }
  return { time: judge.timeToTell(majorityMs, nowMs), records }
}
