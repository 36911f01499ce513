// Detects brokers whose process has died, so that they are fenced at once instead of after broker.session.timeout.ms. A
// new incarnation of the broker can then register at once, too.
//
// A live node always has a connection to the active controller, on which it fetches metadata. When a broker's last
// connection has closed, this node connects to the addresses at which it has reached that process before
// (reached-brokers.ts). The broker is dead if every one of them refuses the connection, because its host then says that
// no process listens there. In every other case the session timeout decides: an accepted connection, which may belong
// to another process on that port; a reset; a timeout; a broker that was never reached.
//
// A firewall can reset connections and refuse new ones too, and a broker behind it would go on acknowledging under its
// lease. But only the broker's own host closes a connection in order. So a broker with a lease must also have hung up.
//
// A busy host closes a dead process's connections some time before its listeners, so the probe is retried a few times.
//
// A starting broker may not listen yet, and a proxy in front of a broker may be down. In both cases the broker keeps
// its connections to the controller, and is not probed.
//
// Owner: the control thread of a controller.

import type { Clock } from '../../../base/lib/env.ts'
import { nextTurn } from '../../../base/lib/timers.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { Address } from '../../../client/connection.ts'
import type { BrokerImage } from '../../../cluster/metadata/brokers.ts'
import { holdsLease } from '../../../cluster/metadata/leader-leases.ts'
import { NotLeaderError } from '../../../cluster/raft/proposals.ts'
import type { ControlPlane } from './control-plane.ts'

/** The time within which brokers connect to a new active controller. */
const RECONNECT_MS = 300
/** A hang-up counts for this long, which covers the election of a new active controller. */
const HANG_UP_MS = 5000
const ATTEMPTS_MAX = 5
const RETRY_BACKOFF_MS = 100

export interface DeadBrokersOptions {
  readonly clock: Clock
  /** The id of this node, which is never probed. */
  readonly nodeId: number
  /** Null while the node starts. */
  readonly plane: () => Pick<ControlPlane, 'image' | 'isActive' | 'submit'> | null
  /** The addresses at which this node has connected to the broker's current process. */
  readonly reachedAt: (broker: BrokerImage) => readonly Address[]
  /** Whether the host refuses connections to the address, so that no process listens there. */
  readonly isRefused: (address: Address) => Promise<boolean>
  /** When that node's controller listener has last closed a connection of this node in order. */
  readonly listenerHungUpMs: (nodeId: number) => number
  readonly log: Log
}

export class DeadBrokers {
  readonly #options: DeadBrokersOptions
  /** The number of open connections of each node. */
  readonly #connections = new Map<number, number>()
  /** When each node has last closed one of those in order. */
  readonly #hungUpMs = new Map<number, number>()

  constructor(options: DeadBrokersOptions) {
    this.#options = options
  }

  /**
   * A connection has sent its client id. Any client can use a broker's id; the session timeout then decides about that
   * broker.
   */
  opened(clientId: string): void {
    const nodeId = nodeOf(clientId)
    if (nodeId !== null) this.#connections.set(nodeId, (this.#connections.get(nodeId) ?? 0) + 1)
  }

  closed(clientId: string, hasHungUp: boolean): void {
    const nodeId = nodeOf(clientId)
    if (nodeId === null) return
    const { clock, plane } = this.#options
    if (hasHungUp && plane()?.image.brokers.get(nodeId) !== undefined) this.#hungUpMs.set(nodeId, clock.nowMs())
    const left = this.#connections.get(nodeId)! - 1
    if (left > 0) this.#connections.set(nodeId, left)
    else {
      this.#connections.delete(nodeId)
      this.#probe(nodeId)
    }
  }

  /**
   * Called when this node becomes the active controller. Its predecessor may have lost the leadership by dying, so it
   * is probed first. Other brokers may have died in the meantime.
   */
  async onActivated(predecessor: number): Promise<void> {
    const { clock, plane } = this.#options
    // The control plane accepts commands from the next turn on.
    await nextTurn()
    this.#probe(predecessor)
    await clock.sleep(RECONNECT_MS)
    for (const { id, fenced } of plane()?.image.brokers.all() ?? []) if (!fenced) this.#probe(id)
  }

  #probe(brokerId: number): void {
    this.#fenceIfDead(brokerId).catch((error) => {
      // The next active controller probes the broker itself.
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
    for (let attempts = 1; !(await isDead()); attempts++) {
      if (attempts === ATTEMPTS_MAX || !isGone()) return
      await clock.sleep(RETRY_BACKOFF_MS)
    }
    // The broker may have reconnected during the probe.
    if (!isGone() || (holdsLease(plane.image, brokerId) && !broker.fenced && !this.#hasHungUp(brokerId))) return
    if (!broker.fenced)
      log.warn({ brokerId }, 'the process of a broker has ended: it is fenced, and its partitions get new leaders')
    await plane.submit('broker-died', { brokerId, brokerEpoch: broker.epoch })
  }

  #hasHungUp(nodeId: number): boolean {
    const { clock, listenerHungUpMs } = this.#options
    const lastMs = Math.max(this.#hungUpMs.get(nodeId) ?? Number.NEGATIVE_INFINITY, listenerHungUpMs(nodeId))
    return clock.nowMs() - lastMs < HANG_UP_MS
  }
}

/**
 * Brokers and controllers use their node id as the client id. Connections of the quorum prefix it with `raft-client-`.
 */
function nodeOf(clientId: string): number | null {
  const [, id] = /^(?:raft-client-)?(\d{1,10})$/.exec(clientId) ?? []
  return id === undefined ? null : Number(id)
}
