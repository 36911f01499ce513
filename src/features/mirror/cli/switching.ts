// Defines which mirror topics a switch applies to. A switch is a promotion or a failover: both end the copy, and make
// the topics writable. promote.ts and failover.ts call this file, and other commands use its lists of phases. It is
// pure.
//
// A switch takes a topic through these phases, of which a failover skips `promoting`:
//
//   mirroring or paused ─► promoting ─► stopping ─► aborting, if a transaction is open ─► writable

import { InputError } from '../../../apps/cli/terminal.ts'
import type { MirrorView, ViewedTopic } from '../admin/mirrors.ts'
import type { Phase } from '../model/mirror.ts'
import type { MirrorOperation } from './operation.ts'
import { refusal } from './refusal.ts'

/** In these phases a topic still follows its source: it is copying, or it can go back to copying. */
export const FOLLOWING_PHASES: readonly Phase[] = ['mirroring', 'paused', 'promoting']

/** In these phases the copy has ended for good. The topic becomes writable without any further command. */
export const STOPPING_PHASES: readonly Phase[] = ['stopping', 'aborting']

/**
 * Returns the selected topics that a switch makes writable. Those that are already stopping are included, so that a
 * repeated command waits for them.
 *
 * Throws if there are none, or if a selected topic is in the middle of `reverse` or `resume --discard`. Such a topic
 * may still have records that are to be dropped. A fenced topic stays fenced, and holds up no other.
 */
export function selectTopicsToSwitch(operation: MirrorOperation, view: MirrorView): ViewedTopic[] {
  const topics = operation.selectTopics(view, [...FOLLOWING_PHASES, ...STOPPING_PHASES])
  const busyTopics = operation.selectTopics(view, topics.length > 0 ? ['truncating'] : ['fenced', 'truncating'])
  if (busyTopics.length > 0) {
    throw refusal(
      busyTopics.map(({ name, state }) => `${name} is ${state.phase}: see "Topic states" in docs/mirroring.md`),
    )
  }

  if (topics.length > 0) return topics

  const which = operation.options.topics === undefined ? 'all' : 'all that match'
  const hasNone = operation.selectTopics(view).length === 0
  const reason = hasNone ? 'none has been copied, and `millrace mirror status` may say why' : `${which} are writable`
  throw new InputError(`no such topic mirrors ${operation.source}: ${reason}`)
}
