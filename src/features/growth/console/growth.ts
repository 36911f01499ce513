// The console's endpoints for growing a topic with its keys in order. They use the same operations as the command.

import type { Link } from '../../../apps/console/broker-link.ts'
import { BadRequest, type Body, type Query } from '../../../apps/console/query.ts'
import { describeTopic } from '../../../apps/console/topics.ts'
import { KEY_HASHES } from '../../../base/model/key-hashes.ts'
import type { Outcome } from '../../../client/admin/errors.ts'
import { callController } from '../../../client/admin/private-calls.ts'
import { closedInWords, describeGrowths, refusalsInWords } from '../admin/describe.ts'
import { growTopic } from '../admin/grow.ts'
import { movesInWords } from '../admin/moves.ts'
import { planGrowth } from '../admin/plan.ts'
import { RELEASE_GROUP } from '../model/calls.ts'
import type { GrowthPlanResponse, GrowthResponse } from './responses.ts'

const WAITS_MAX = 500
/** The copy of a large compacted topic outlasts a request. The topic's page then shows how far it is. */
const COPY_WAIT_MS_MAX = 5000

export async function growthOf({ client, cluster }: Link, query: Query): Promise<GrowthResponse> {
  const topic = query.required('topic')
  await describeTopic(client, topic)
  const [described] = await describeGrowths(cluster, client, [topic])
  if (described === undefined) return { hash: null, counts: [], waits: [], releasedGroups: [], problems: [] }

  const { hash, steps, waits, releasedGroups, problems } = described
  const moves = steps.flatMap((step) => movesInWords(topic, step))
  const leftOut = waits.length > WAITS_MAX ? [`only ${WAITS_MAX} of ${waits.length} waits are shown`] : []
  return {
    hash,
    counts: [steps[0]!.from, ...steps.map(({ to }) => to)],
    waits: waits.slice(0, WAITS_MAX),
    releasedGroups,
    problems: [...closedInWords(described), ...moves, ...refusalsInWords(described), ...problems, ...leftOut],
  }
}

/** `from` is the number of partitions that the preview has shown. With it, a repeated request does not grow twice. */
export async function grow({ client, cluster }: Link, body: Body): Promise<Outcome<GrowthPlanResponse>> {
  const topic = body.text('topic')
  const times = body.count('times') ?? 0
  const hashName = body.textOrNull('hash')
  const hash = KEY_HASHES.find((name) => name === hashName)
  const isDryRun = body.isSet('dryRun')
  const from = body.count('from')
  if (from === null && !isDryRun) throw new BadRequest('from is missing')
  if (times < 2) throw new BadRequest('times must be at least 2')
  if (hashName !== null && hash === undefined) throw new BadRequest(`hash is not one of ${KEY_HASHES.join(', ')}`)

  const plan = await planGrowth(cluster, client, topic, { times, hash })
  if (isDryRun) return { value: plan, errors: [] }
  if (from !== plan.from) throw new BadRequest(`${topic} has ${plan.from} partitions by now`)
  const isShown = await growTopic(cluster, plan, (waitedMs) => waitedMs < COPY_WAIT_MS_MAX)
  return {
    value: plan,
    errors: isShown ? [] : [`${topic} is still being copied, and grows by itself when that is done`],
  }
}

export function releaseGroup(isReleased: boolean) {
  return async ({ client }: Link, body: Body): Promise<Outcome<unknown>> => {
    const release = { topic: body.text('topic'), group: body.text('group'), isReleased }
    await callController(client, RELEASE_GROUP, release)
    return { value: release, errors: [] }
  }
}
