// Serves growth's calls to the active controller. Runs on its control thread.

import { Operation } from '../../../base/model/acl.ts'
import { KEY_HASHES } from '../../../base/model/key-hashes.ts'
import type { ApiError } from '../../../cluster/controller/commands.ts'
import { decide } from '../../../cluster/controller/decide.ts'
import type { HandledByController } from '../../../server/api/api-feature.ts'
import { atController, MALFORMED } from '../../../server/api/controller-calls.ts'
import type { ControlContext, OwnContext } from '../../../server/api/define-api.ts'
import { withinMutationQuota } from '../../../server/api/mutation-quota.ts'
import { groupDenied, isGroupAllowed, isTopicAllowed, topicDenied } from '../../../server/api/permissions.ts'
import type { GrowthChange } from '../controller/alter-growth.ts'
import { alterGrowth } from '../controller/alter-growth.ts'
import { reportCuts } from '../controller/cuts.ts'
import { growTopic } from '../controller/grow-topic.ts'
import { reportMoves } from '../controller/key-moves.ts'
import type { GrowthRequest } from '../model/calls.ts'
import {
  FORGET_GROWTH,
  GROW_TOPIC,
  RELEASE_GROUP,
  REPORT_CUTS,
  REPORT_MOVES,
  RESTORE_GROWTH,
  SET_KEY_HASH,
} from '../model/calls.ts'
import type { CutReport } from '../model/growth.ts'
import type { MoveReport } from '../model/key-moves.ts'
import { MOVE_EVENTS } from '../model/key-moves.ts'

export const cutReports: HandledByController<OwnContext, { readonly reports: readonly CutReport[] }> = {
  call: REPORT_CUTS,
  serve: async ({ reports }, context) => (await decide(context, reportCuts, { reports })).error,
}

export const moveReports: HandledByController<OwnContext, { readonly reports: readonly MoveReport[] }> = {
  call: REPORT_MOVES,
  async serve({ reports }, context) {
    if (!reports.every(({ event }) => MOVE_EVENTS.includes(event))) return MALFORMED
    return (await decide(context, reportMoves, { reports, wallMs: context.wallMs() })).error
  },
}

export const CONTROLLER_CALLS = [
  atController(GROW_TOPIC, grow),
  atController(SET_KEY_HASH, async ({ topic, hash }, context) =>
    KEY_HASHES.includes(hash) ? alter(topic, { type: 'hash', hash }, context) : MALFORMED,
  ),
  atController(RELEASE_GROUP, async ({ topic, group, isReleased }, context) =>
    isGroupAllowed(context, Operation.Describe, group)
      ? alter(topic, { type: isReleased ? 'release' : 'hold', group }, context)
      : groupDenied,
  ),
  atController(FORGET_GROWTH, ({ topic }, context) => alter(topic, { type: 'forget' }, context)),
  atController(RESTORE_GROWTH, ({ topic, growth }, context) => alter(topic, { type: 'restore', growth }, context)),
  cutReports,
  moveReports,
]

/** A growth needs the same right as CreatePartitions, and counts against the same quota. */
async function grow(argument: GrowthRequest, context: ControlContext): Promise<ApiError | null> {
  const { topic: name, from, to, hash, validateOnly } = argument
  if (!isTopicAllowed(context, Operation.Alter, name)) return topicDenied
  if (!KEY_HASHES.includes(hash)) return MALFORMED

  const [result] = await withinMutationQuota(context, {
    topics: [{ name }],
    validateOnly,
    strictFrom: 0,
    partitionsOf: () => to - from,
    submit: async (admitted) =>
      admitted.length === 0
        ? []
        : [{ name, ...(await decide(context, growTopic, { ...argument, wallMs: context.wallMs() })) }],
  })
  return result!.error
}

async function alter(topic: string, change: GrowthChange, context: ControlContext): Promise<ApiError | null> {
  if (!isTopicAllowed(context, Operation.Alter, topic)) return topicDenied
  return (await decide(context, alterGrowth, { topic, change })).error
}
