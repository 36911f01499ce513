// The faults of a random history. Each lasts until it has had an effect, and throws if it has none.

import type { Choices } from '../../../../verify/lib/choices.ts'
import { leadersBy, makeLeader } from '../../../../verify/lib/cluster-admin.ts'
import { NODES, type Stage } from './stage.ts'
import type { Workload } from './workload.ts'

/** The tables store this many puts while a node is away. */
const PUTS_WITHOUT_NODE = 30

export interface Target {
  readonly stage: Stage
  readonly workload: Workload
  readonly choices: Choices
  /** It leads at least one partition. */
  readonly node: number
}

export const FAULTS: Readonly<Record<string, (target: Target) => Promise<void>>> = {
  async 'a node is killed'(target) {
    await target.stage.cluster.kill(target.node)
    await untilReplaced(target)
    await target.stage.cluster.start(target.node)
  },

  async 'a node is frozen'(target) {
    const process = target.stage.cluster.processOf(target.node)
    await process.suspend()
    await untilReplaced(target)
    process.signal('SIGCONT')
  },

  async 'a node is cut off from the other nodes'(target) {
    const { stage, node, choices } = target
    stage.network.cut(node, othersThan(node), choices.oneOf(['both', 'sent'] as const))
    await untilReplaced(target)
  },

  async 'a node and two tables are cut off from the rest'(target) {
    const { stage, workload, node } = target
    const near = workload.tables.slice(0, 2).map(({ host }) => host)
    for (const host of [node, ...near]) stage.network.cut(host, othersThan(node), 'both')
    await untilReplaced(target)
  },

  async "a node's responses to the tables are lost"({ stage, workload, node }) {
    for (const { host } of workload.tables) stage.network.cut(host, [node], 'received')
    await workload.untilMore(2, 'two puts are in doubt', ({ outcome }) => outcome === 'in-doubt')
  },
}

/** Gives each partition back to its first leader, under load, and returns one of the leaders. */
export async function chooseLeader(stage: Stage, choices: Choices): Promise<number> {
  const leaders = await leadersBy(stage.cluster, 1, stage.topic)
  for (const partition of leaders.keys())
    await makeLeader(stage.cluster, NODES[partition % NODES.length]!, stage.topic, partition)
  return choices.oneOf(NODES)
}

async function untilReplaced({ stage, workload, node }: Target): Promise<void> {
  await stage.untilDeposed(node, othersThan(node)[0]!)
  await workload.untilStored(PUTS_WITHOUT_NODE)
}

function othersThan(node: number): number[] {
  return NODES.filter((id) => id !== node)
}
