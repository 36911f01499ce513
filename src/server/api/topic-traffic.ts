// Reports the traffic of a broker's busiest topics, for the console. Runs on the control thread.
//
// Invariant: no report has a topic that the caller may not describe.

import { largestOf } from '../../base/lib/largest.ts'
import { Operation } from '../../base/model/acl.ts'
import type { TrafficReport } from '../../base/model/private-calls.ts'
import type { ControlContext } from './define-api.ts'
import { isTopicAllowed, silently } from './permissions.ts'

const TOPICS_MAX = 200

export async function describeTraffic(context: ControlContext): Promise<TrafficReport> {
  const all = await context.topicTraffic()
  const load = context.load()
  if (load === null) throw new Error('this node is not a broker')

  const rights = silently(context)
  const allowed = all.filter(({ topic }) => isTopicAllowed(rights, Operation.Describe, topic))
  const topics = largestOf(allowed, TOPICS_MAX, ({ rate }) => rate).map(({ topic, inBytes, inRecords, outBytes }) => ({
    topic,
    inBytes,
    inRecords,
    outBytes,
  }))
  return { startedAtMs: load.startedAtMs, atMs: load.atMs, topics, isComplete: allowed.length <= TOPICS_MAX }
}
