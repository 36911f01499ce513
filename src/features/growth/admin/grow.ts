// Starts a growth, and waits until its new partitions take records. The brokers finish it without the caller.
import { realClock } from '../../../base/lib/real-env.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { callBroker, callController } from '../../../client/admin/private-calls.ts'
import { RefusedError } from '../../../client/client.ts'
import { ConnectionError } from '../../../client/connection.ts'
import { pause } from '../../../client/routing/retries.ts'
import { DESCRIBE_GROWTHS, GROW_TOPIC } from '../model/calls.ts'
import type { GrowthPlan } from './plan.ts'

const POLL_MS = 100
/** A growth takes a second or two, and a failover some more. Beyond this a parent lacks its leader or its replicas. */
const FINISH_MS_MAX = 60_000

/**
 * Rejects with a `RefusedError`, whose message says whether the growth has begun. The copy of a compacted topic may
 * take any time. `keepsWaiting` is asked meanwhile, and with false this resolves to false.
 */
export async function growTopic(
  cluster: Cluster,
  plan: GrowthPlan,
  keepsWaiting: (waitedMs: number) => boolean = () => true,
): Promise<boolean> {
  const { topic, from, to, hash, awaitsReconnects, isCompacted } = plan
  const call = { topic, from, to, hash, awaitsReconnects, isCompacted, validateOnly: false }
  const describe = async () =>
    (await cluster.callAny((broker) => callBroker(broker, DESCRIBE_GROWTHS, { topics: [topic] })))?.[0]
  const topicId = (await describe())?.topicId
  // The controller takes a repeated call for the same growth, so another broker may be tried.
  await cluster.callAny((broker) => callController(broker, GROW_TOPIC, call))

  const beginMs = realClock.nowMs()
  let deadlineMs = beginMs + FINISH_MS_MAX
  for (let reason = 'no broker shows it yet'; ; await pause(POLL_MS)) {
    try {
      const grown = await describe()
      if (topicId !== undefined && grown?.topicId !== topicId)
        throw new RefusedError(ErrorCode.UnknownTopicOrPartition, 'it was deleted while it grew')
      if (grown?.comingGrowth !== undefined) {
        if (!keepsWaiting(realClock.nowMs() - beginMs)) return false
        deadlineMs = realClock.nowMs() + FINISH_MS_MAX
      }
      const cuts = grown?.growth?.steps.find((step) => step.from === from)?.cuts
      const uncut = cuts?.flatMap((cut, parent) => (cut < 0 ? parent : []))
      if (uncut?.length === 0) return true
      if (uncut !== undefined) reason = `${topic}:${uncut.join(',')} must have a leader and enough replicas in sync`
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error
      reason = error.message
    }
    if (realClock.nowMs() < deadlineMs) continue
    const message = `the growth has begun and goes on by itself, but some new partitions are still closed: ${reason}`
    throw new RefusedError(ErrorCode.RequestTimedOut, message)
  }
}
