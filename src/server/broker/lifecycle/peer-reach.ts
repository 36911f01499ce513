// Finds out which other brokers this one reaches at their advertised inter-broker address, with its own login.
//
// Owner: the control thread. A broker is tried once in each of its incarnations, and again with every load report for
// as long as that fails. So a cluster in which all reach each other makes no such requests.
import type { MetadataImage } from '../../../cluster/metadata/image.ts'

export interface PeerReachOptions {
  readonly nodeId: number
  readonly image: MetadataImage
  /** Resolves to whether that broker has responded. */
  readonly reach: (brokerId: number) => Promise<boolean>
}

/** The first attempt may fail merely because one of the two brokers is still starting. */
const FAILURES_MIN = 2

interface Peer {
  readonly epoch: number
  isReached: boolean
  failureCount: number
  isBeingTried: boolean
}

export class PeerReach {
  readonly #options: PeerReachOptions
  readonly #peers = new Map<number, Peer>()

  constructor(options: PeerReachOptions) {
    this.#options = options
  }

  /** Returns what is known of the unfenced brokers, and tries those again that have not been reached. */
  survey(): { reachedBrokers: number[]; unreachedBrokers: number[] } {
    const { nodeId, image } = this.#options
    for (const [id, { epoch }] of this.#peers) if (image.brokers.get(id)?.epoch !== epoch) this.#peers.delete(id)

    const reachedBrokers: number[] = []
    const unreachedBrokers: number[] = []
    for (const { id, epoch, fenced } of image.brokers.all()) {
      if (id === nodeId || fenced) continue
      const peer = this.#peers.get(id) ?? { epoch, isReached: false, failureCount: 0, isBeingTried: false }
      this.#peers.set(id, peer)

      if (peer.isReached) reachedBrokers.push(id)
      else if (peer.failureCount >= FAILURES_MIN) unreachedBrokers.push(id)
      if (!peer.isReached && !peer.isBeingTried) void this.#try(id, peer)
    }
    return { reachedBrokers, unreachedBrokers }
  }

  async #try(id: number, peer: Peer): Promise<void> {
    peer.isBeingTried = true
    peer.isReached = await this.#options.reach(id).catch(() => false)
    if (!peer.isReached) peer.failureCount++
    peer.isBeingTried = false
  }
}
