// The network between simulated nodes delays and loses messages, and has partitions.
import type { Address } from '../../../src/client/connection.ts'
import { ConnectionError } from '../../../src/client/connection.ts'
import type { QuorumClient } from '../../../src/cluster/raft/connections-driver.ts'
import { connectNode } from '../quorum-peers.ts'
import type { SimulatedNode } from './node.ts'
import type { World } from './world.ts'

export const CLUSTER = { clusterId: 'simulated', listenerName: 'CONTROLLER' }

export class SimulatedNetwork {
  readonly #world: World
  readonly #loss: number
  readonly #delayMs: number
  /** Pairs that cannot speak: `from to`. */
  #severed = new Set<string>()

  constructor(world: World, loss: number, delayMs: number) {
    this.#world = world
    this.#loss = loss
    this.#delayMs = delayMs
  }

  heal(): void {
    this.#severed = new Set()
  }

  /** One-way or both ways; one node, or a part of them. */
  divide(node: SimulatedNode, forMs: number): void {
    const { nodes, agenda } = this.#world
    const isOneWay = this.#world.chance() < 0.3
    const side = new Set(nodes.filter((each) => each === node || this.#world.chance() < 0.3))
    const severed = new Set<string>()
    for (const a of side) {
      for (const b of nodes) {
        if (side.has(b)) continue
        severed.add(`${a.id} ${b.id}`)
        if (!isOneWay) severed.add(`${b.id} ${a.id}`)
      }
    }
    this.#severed = severed
    agenda.after(forMs, () => {
      if (this.#severed === severed) this.heal()
    })
  }

  connect(from: SimulatedNode, { port }: Address, timeoutMs: number): Promise<QuorumClient> {
    const cross = this.#cross.bind(this)
    return connectNode({ cluster: CLUSTER, from, to: this.#world.nodes[port - 1]!, timeoutMs, cross })
  }

  /** Resolves when the bytes have arrived. If they are lost, the sender hears nothing until its timeout. */
  async #cross(from: SimulatedNode, to: SimulatedNode, timeoutMs: number): Promise<void> {
    const { isHealed } = this.#world
    const isLost = this.#severed.has(`${from.id} ${to.id}`) || (!isHealed && this.#world.chance() < this.#loss)
    await to.sleep(isLost ? timeoutMs : isHealed ? 0.5 : this.#world.chance() * this.#delayMs)
    if (isLost) throw new ConnectionError('no response in time')
  }
}
