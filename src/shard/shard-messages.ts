// Dispatches ring messages from other shards by kind: a request goes to its handler, a response to its caller.
//
// Owner: the shard. A request from a shard with newer metadata waits until this shard has applied that metadata, so that a
// partition handle always means the same partition to both.
import { MESSAGE_WORDS } from '../ring/descriptor.ts'
import type { CoordinatorRequests } from './coordinators/coordinator-requests.ts'
import { AcceptedConnection } from './cross-shard/messages/accepted.ts'
import * as kind from './cross-shard/messages/kinds.ts'
import { metadataVersionOf } from './cross-shard/messages/message.ts'
import type { OwnerCalls } from './cross-shard/owner-calls.ts'
import type { ShardChannels } from './cross-shard/shard-channels.ts'
import type { CrossShardFetches } from './fetch/cross-shard-fetches.ts'
import type { Produces } from './produce/produces.ts'
import type { ShardOptions } from './shard-options.ts'
import type { Shares } from './share/shares.ts'
import type { MarkerWrites } from './transactions/marker-writes.ts'

/** The parts of a shard that receive messages. */
interface Receivers {
  readonly metadataVersion: number
  readonly channels: ShardChannels
  readonly produces: Produces
  readonly crossShardFetches: CrossShardFetches
  readonly ownerCalls: OwnerCalls
  readonly markers: MarkerWrites
  readonly coordinatorRequests: CoordinatorRequests
  readonly shares: Shares
  relieve(): void
}

export class ShardMessages {
  readonly #shard: Receivers
  readonly #onAccepted: ShardOptions['onAccepted']
  readonly #accepted = new AcceptedConnection()
  /** The requests that wait for newer metadata, oldest first. */
  #parked: { thread: number; words: Int32Array }[] = []

  constructor(shard: Receivers, onAccepted: ShardOptions['onAccepted']) {
    this.#shard = shard
    this.#onAccepted = onAccepted
  }

  onMessage(thread: number, words: Int32Array, at: number): void {
    const { coordinatorRequests, markers, crossShardFetches, channels, produces, ownerCalls } = this.#shard
    switch (words[at]) {
      case kind.PRODUCE_RESPONSE:
      case kind.FETCH_RESPONSE:
      case kind.OWNER_RESULT:
        channels.deliver(thread, words, at)
        return
      case kind.WATCH_RESPONSE:
      case kind.COORDINATOR_RESPONSE:
      case kind.WRITE_MARKER_RESPONSE:
        channels.deliverUncredited(words, at)
        return
      case kind.RELIEVE:
        this.#shard.relieve()
        return
    }
    if (metadataVersionOf(words, at) > this.#shard.metadataVersion) {
      this.#parked.push({ thread, words: words.slice(at, at + MESSAGE_WORDS) })
      return
    }
    switch (words[at]) {
      case kind.ACCEPTED:
        this.#accept(this.#accepted.read(words, at))
        return
      case kind.PRODUCE:
        produces.onShardProduce(thread, words, at)
        return
      case kind.FETCH:
        crossShardFetches.onFetch(thread, words, at)
        return
      case kind.WATCH:
        crossShardFetches.onWatch(thread, words, at)
        return
      case kind.CANCEL:
        crossShardFetches.onCancel(thread, words, at)
        return
      case kind.OWNER_CALL:
        ownerCalls.onCall(thread, words, at)
        return
      case kind.WRITE_MARKER:
        markers.onShardRequest(thread, words, at)
        return
      case kind.CALL:
        this.#shard.shares.shards.onMessage(thread, words, at)
        return
      case kind.COORDINATOR_REQUEST:
        coordinatorRequests.onShardRequest(thread, words, at)
        return
      case kind.COORDINATOR_CANCEL:
        coordinatorRequests.onShardGone(thread, words, at)
    }
  }

  #accept({ descriptor, listener, addressSlot, isKnown }: AcceptedConnection): void {
    this.#onAccepted(descriptor, listener, addressSlot, isKnown)
  }

  onMetadataApplied(): void {
    if (this.#parked.length === 0) return
    const parked = this.#parked
    this.#parked = []
    for (const { thread, words } of parked) this.onMessage(thread, words, 0)
  }
}
