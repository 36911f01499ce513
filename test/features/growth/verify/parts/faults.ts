// Kills a node in one of its roles at a step of a growth, and starts it again.
import { setTimeout as sleep } from 'node:timers/promises'
import { coordinatorPartition } from '../../../../../src/base/model/coordinator-partition.ts'
import { OFFSETS_TOPIC } from '../../../../../src/base/model/ids.ts'
import { growthsAt } from '../../../../../src/features/growth/admin/state.ts'
import { type GrowthStep, SPENT, UNSEALED } from '../../../../../src/features/growth/model/growth.ts'
import { leadersOf, partitionsOf, withClient } from '../../../../kit/admin.ts'
import type { Cluster } from '../../../../kit/cluster.ts'
import { until } from '../../../../kit/until.ts'

export const ROLES = ['leader', 'coordinator', 'controller'] as const
export type Role = (typeof ROLES)[number]

/** Each says whether the step has been reached. The seal is short, so the kill may come just after it. */
const STEPS = {
  hidden: () => true,
  announced: () => true,
  sealed: ({ cuts }: GrowthStep) => cuts[0] !== UNSEALED,
  cut: ({ cuts }: GrowthStep) => cuts.every((cut) => cut >= 0),
  dropping: ({ moves }: GrowthStep) => moves!.some(({ phase }) => phase === 'dropping'),
  moved: ({ cuts }: GrowthStep) => cuts.every((cut) => cut === SPENT),
}
export type Step = keyof typeof STEPS

export class Faults {
  readonly #cluster: Cluster
  readonly #topic: string
  readonly #group: string

  constructor(cluster: Cluster, topic: string, group: string) {
    this.#cluster = cluster
    this.#topic = topic
    this.#group = group
  }

  /** `leader` is that of the first parent. */
  async holderOf(role: Role): Promise<number> {
    if (role === 'controller') return this.#cluster.activeController()
    const leaders = await withClient({ port: this.#cluster.portOf(1) }, (client) =>
      leadersOf(client, role === 'leader' ? this.#topic : OFFSETS_TOPIC),
    )
    return leaders[role === 'leader' ? 0 : coordinatorPartition(this.#group, leaders.length)]!
  }

  /** Resolves when the node has been killed in the growth from that many partitions, and is in sync again. */
  async killAt(id: number, from: number, step: Step): Promise<void> {
    await this.untilStep(id, from, step)
    await this.kill(id)
  }

  /** Resolves when the node shows that the growth from that many partitions has reached the step. */
  untilStep(id: number, from: number, step: Step): Promise<void> {
    const pollMs = step === 'dropping' || step === 'moved' ? 200 : 2
    return withClient({ port: this.#cluster.portOf(id) }, async (client) => {
      for (const deadlineMs = performance.now() + 120_000; ; await sleep(pollMs)) {
        const [grown] = await growthsAt(client, [this.#topic])
        const growth = (step === 'hidden' ? grown?.comingGrowth : null) ?? grown?.growth
        const found = growth?.steps.find((each) => each.from === from)
        if (found !== undefined && STEPS[step](found)) return
        if (performance.now() > deadlineMs)
          throw new Error(`the growth has not become ${step}: ${JSON.stringify(found)}`)
      }
    })
  }

  async kill(id: number): Promise<void> {
    await this.#cluster.kill(id)
    await this.#cluster.start(id)
    const isInSync = async (topic: string) =>
      (await withClient({ port: this.#cluster.portOf(id) }, (client) => partitionsOf(client, topic))).every(
        ({ isrNodes }) => isrNodes.length === 3,
      )
    await until(
      async () => (await isInSync(this.#topic).catch(() => false)) && isInSync(OFFSETS_TOPIC).catch(() => false),
      60_000,
    )
  }
}
