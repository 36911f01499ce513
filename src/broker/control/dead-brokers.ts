// Finds brokers whose process has ended without a word, so that others lead in their place at once and not when the session is over. A
// new incarnation of the broker can then register at once, too.
//
// A node that lives always has a connection to the active controller, where it waits for metadata. When the last one of a broker has
// closed, this node connects to the addresses at which it has reached that process before (reached-brokers.ts). The broker is dead if
// every one of them refuses: then its machine says that no process is there. Anything else leaves the broker to its session: a connection,
// which another process on that port may accept; a reset; silence; a broker that was never reached.
//
// A busy machine closes a dead process's connections some time before its listeners. So this node tries a few times.
//
// A broker that still starts may not listen yet, and the proxy before a broker may be down. Both keep their connections.
//
// Owner: the control thread of a controller.
import type { Address } from '../../client/connection.ts'
import type { Clock } from '../../lib/env.ts'
import { nextTurn } from '../../lib/timers.ts'
import type { BrokerImage } from '../../metadata/brokers.ts'
import type { Log } from '../../observe/log.ts'
import { NotLeaderError } from '../../raft/proposals.ts'
import type { ControlPlane } from './control-plane.ts'

/** Brokers find a new controller within so long. */
const RETURN_MS = 300
const TRIES_MAX = 5
const TRIED_AGAIN_MS = 100

export interface DeadBrokersOptions {
  readonly clock: Clock
  /** This node's: it lives. */
  readonly nodeId: number
  /** Null while the node starts. */
  readonly plane: () => Pick<ControlPlane, 'image' | 'isActive' | 'submit'> | null
  /** This node has connected to the broker's current process at these. */
  readonly reachedAt: (broker: BrokerImage) => readonly Address[]
  /** Whether the machine at the address says that no process listens there. */
  readonly isRefused: (address: Address) => Promise<boolean>
  readonly log: Log
}

export class DeadBrokers {
  readonly #options: DeadBrokersOptions
  /** Open connections of each node. */
  readonly #connections = new Map<number, number>()

  constructor(options: DeadBrokersOptions) {
    this.#options = options
  }

  /** A client has connected, and said its id. Anybody can take a broker's: then that one is left to its session. */
  opened(clientId: string): void {
    const nodeId = nodeOf(clientId)
    if (nodeId !== null) this.#connections.set(nodeId, (this.#connections.get(nodeId) ?? 0) + 1)
  }

  closed(clientId: string): void {
    const nodeId = nodeOf(clientId)
    if (nodeId === null) return
    const left = this.#connections.get(nodeId)! - 1
    if (left > 0) this.#connections.set(nodeId, left)
    else {
      this.#connections.delete(nodeId)
      this.#look(nodeId)
    }
  }

  /**
   * This node is the active controller from now on. Its predecessor may have lost the office because its process has ended, so that is
   * looked at first. Other brokers may have died meanwhile.
   */
  async takeOffice(predecessor: number): Promise<void> {
    const { clock, plane } = this.#options
    // The plane decides from this turn on.
    await nextTurn()
    this.#look(predecessor)
    await clock.sleep(RETURN_MS)
    for (const { id, fenced } of plane()?.image.brokers.all() ?? []) if (!fenced) this.#look(id)
  }

  #look(brokerId: number): void {
    this.#fenceIfDead(brokerId).catch((error) => {
      // The next controller looks for itself.
      if (!(error instanceof NotLeaderError))
        this.#options.log.warn({ err: error }, 'a dead broker could not be fenced')
    })
  }

  async #fenceIfDead(brokerId: number): Promise<void> {
    const { clock, nodeId, reachedAt, isRefused, log } = this.#options
    const plane = this.#options.plane()
    const broker = plane?.image.brokers.get(brokerId)
    const isGone = () => plane?.isActive === true && !this.#connections.has(brokerId)
    if (plane === null || broker === undefined || brokerId === nodeId || !isGone()) return
    const addresses = reachedAt(broker)
    if (addresses.length === 0) return
    const isDead = async () => !(await Promise.all(addresses.map(isRefused))).includes(false)
    for (let tries = 1; !(await isDead()); tries++) {
      if (tries === TRIES_MAX || !isGone()) return
      await clock.sleep(TRIED_AGAIN_MS)
    }
    // It may be back meanwhile.
    if (!isGone()) return
    if (!broker.fenced) log.warn({ brokerId }, 'the process of a broker has ended: others lead in its place')
    await plane.submit('broker-died', { brokerId, brokerEpoch: broker.epoch })
  }
}

/** Brokers and controllers take their node's id for a client id, also with the words that connections of the quorum have before it. */
function nodeOf(clientId: string): number | null {
  const [, id] = /^(?:raft-client-)?(\d{1,10})$/.exec(clientId) ?? []
  return id === undefined ? null : Number(id)
}
