// Joins growth to the control thread, which passes calls on between the shards, the controller and the tools.

import { atBroker } from '../../../server/api/private-calls.ts'
import type { ControlFeature } from '../../../server/broker/control-feature.ts'
import { CONTROLLER_CALLS, cutReports, moveReports } from '../api/controller-calls.ts'
import { describeGrowths } from '../api/growths.ts'
import { GROWTH_RULES } from '../controller/rules.ts'
import { describeGrown } from '../metadata/growths.ts'
import {
  DESCRIBE_GROWTHS,
  DESCRIBE_REFUSED_PRODUCERS,
  DESCRIBE_STEADY_PARENTS,
  DESCRIBE_TOPIC_USERS,
  GROWTH_EXAMPLE,
  JUDGE_READERS,
  OPTIONAL_IN_GROWTH,
} from '../model/calls.ts'
import type { GrowthControlCalls, GrowthShardCalls } from '../shard/control-calls.ts'
import { ReaderJudge } from './reader-judge.ts'

/** A newcomer waits for one second, or for two after a cut. */
const LEAVING_MS_MAX = 3000
const POLL_MS = 100

export const growthOnControl: ControlFeature = {
  name: 'growth',
  rules: GROWTH_RULES,
  apiOf: () => ({
    controllerCalls: CONTROLLER_CALLS,
    travelling: { example: { growth: GROWTH_EXAMPLE }, optional: ['growth', ...OPTIONAL_IN_GROWTH] },
  }),
  describeTravelling: describeGrown,
  serviceOf(host) {
    const shards = () => host.shards().map((shard) => shard.feature<GrowthShardCalls>('growth'))
    // One attempt is enough, because a shard repeats its reports until the metadata shows them.
    const warn = (error: Error) =>
      host.clientLog.write('warn', () => ({ err: error }), 'the controller has not learnt how far a topic has grown')
    const calls: GrowthControlCalls = {
      steadyParents: async (topicId) =>
        (await Promise.all(shards().map((shard) => shard.steadyParents(topicId)))).flat(),
      reportCuts: (reports) => host.callController(cutReports, { reports }).catch(warn),
      reportMoves: (reports) => host.callController(moveReports, { reports }).catch(warn),
    }
    const readers = new ReaderJudge()
    return {
      calls,
      open({ ownRoute }) {
        readers.ownRoute = ownRoute
      },
      // A batch with acks=0 that still waits when the leadership ends is lost.
      async beforeLeaving() {
        const { clock } = host.env
        // A shard that hangs must not delay the handover either.
        let isOver = false
        const deadline = clock.sleep(LEAVING_MS_MAX).then(() => (isOver = true))
        const ask = () => Promise.all(shards().map((shard) => shard.hasNewcomers().catch(() => false)))
        const haveNewcomers = () => Promise.race([deadline, ask().then((answers) => answers.includes(true))])
        while ((await haveNewcomers()) && !isOver) await clock.sleep(POLL_MS)
      },
      brokerCalls: [
        atBroker(DESCRIBE_GROWTHS, async ({ topics }, context) => describeGrowths(topics, context)),
        atBroker(DESCRIBE_REFUSED_PRODUCERS, async ({ topic }) => {
          const refused = await Promise.all(shards().map((shard) => shard.refusedProducers()))
          return refused.flat().filter((each) => each.topic === topic)
        }),
        atBroker(JUDGE_READERS, (question, context) => readers.judge(question, context)),
        atBroker(DESCRIBE_STEADY_PARENTS, ({ topicId }) => calls.steadyParents(topicId)),
        atBroker(DESCRIBE_TOPIC_USERS, async ({ topic }) =>
          (await Promise.all(shards().map((shard) => shard.topicUsers(topic)))).flat(),
        ),
      ],
    }
  },
}
