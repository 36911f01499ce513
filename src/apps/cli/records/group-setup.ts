// Gives the group of `consume --group` or `consume --share` what a program's consumer or worker needs of its own.
import { realClock } from '../../../base/lib/real-env.ts'
import type { IsolationLevel, OffsetSpec } from '../../../client/consumer/positions.ts'
import { type TopicLeaders, topicsByName } from '../../../client/routing/topic-leaders.ts'
import { requireKeptOffsets } from '../../node-api/needs/kept-offsets.ts'
import { RetentionHold } from '../../node-api/needs/retention-hold.ts'
import { Opening } from '../../node-api/opening.ts'
import { GroupConfigs } from '../../node-api/work/group-configs.ts'
import { prepareQueue } from '../../node-api/work/queue-setup.ts'
import type { QueueStart } from '../../node-api/work/queue-start.ts'
import { InputError } from '../terminal.ts'

export interface ShareChoices {
  readonly from?: OffsetSpec | undefined
  /** It is undefined unless the command line has it. */
  readonly isolation: IsolationLevel | undefined
  readonly deadLetters: boolean
  readonly hold: boolean
}

export function prepareGroup(group: string, all: readonly TopicLeaders[]): Promise<void> {
  return requireKeptOffsets(group, topicsByName(all), openingOf(all))
}

export async function prepareShareGroup(
  group: string,
  all: readonly TopicLeaders[],
  { from, isolation, deadLetters, hold }: ShareChoices,
): Promise<QueueStart | null> {
  const topics = topicsByName(all)
  const opening = openingOf(all)
  const notify = (message: string) => all[0]!.router.notify(`group ${group}: ${message}`)
  const request = {
    group,
    topics,
    groupConfigs: new GroupConfigs({ group, topics: [...topics.keys()], isolation }),
    from: placeOf(from),
    needsLetters: deadLetters,
    hold: hold ? new RetentionHold(group, topics, opening) : null,
  }
  return (await prepareQueue(request, opening, { notify, notifyOnce: notify })).start
}

function placeOf(from: OffsetSpec | undefined) {
  if (from === 'end') return { timestampMs: Math.floor(realClock.wallMs()) }
  if (from === undefined || from === 'beginning' || 'timestampMs' in from) return from
  throw new InputError("with --share, --from takes 'beginning', 'end' or a time: group reset-offsets sets an offset")
}

function openingOf([first]: readonly TopicLeaders[]): Opening {
  return new Opening(first!.router, first!.router.closed, undefined, 'flag')
}
