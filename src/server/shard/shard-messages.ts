// Dispatches ring messages from other shards by kind: a request goes to its handler, a response to its caller.
//
// Owner: the shard. A request from a shard with newer metadata waits until this shard has applied that metadata, so
// that a partition handle always means the same partition to both.

import type { Lazy } from '../../base/lib/lazy.ts'
import { MESSAGE_WORDS } from '../../base/ring/descriptor.ts'
import type { Coordination } from './coordination.ts'
import { AcceptedConnection } from './cross-shard/messages/accepted.ts'
import * as kind from './cross-shard/messages/kinds.ts'
import { metadataVersionOf } from './cross-shard/messages/message.ts'
import type { Reading } from './fetch/reading.ts'
import type { Produces } from './produce/produces.ts'
import type { ShardCore } from './shard-core.ts'
import type { ShardOptions } from './shard-options.ts'
import type { ShareGroups } from './share/share-groups.ts'

/** The parts of a shard that receive messages. */
interface Receivers {
  readonly core: ShardCore
  readonly produces: Produces
  readonly reading: Reading
  readonly coordination: Coordination
  readonly shareGroups: Lazy<ShareGroups>
  relieve(): void
  alert(): void
}

/** The messages of Produce and Fetch requests give the resting parts of a shard nothing to do. */
const USUAL_KINDS: ReadonlySet<number> = new Set([
  kind.PRODUCE,
  kind.PRODUCE_RESPONSE,
  kind.FETCH,
  kind.FETCH_RESPONSE,
  kind.WATCH,
  kind.WATCH_RESPONSE,
  kind.CANCEL,
])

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
    const { core, produces, reading, coordination, shareGroups } = this.#shard
    if (!USUAL_KINDS.has(words[at]!)) this.#shard.alert()
    switch (words[at]) {
      case kind.PRODUCE_RESPONSE:
      case kind.FETCH_RESPONSE:
      case kind.OWNER_RESULT:
        core.channels.deliver(thread, words, at)
        return
      case kind.WATCH_RESPONSE:
      case kind.COORDINATOR_RESPONSE:
      case kind.WRITE_MARKER_RESPONSE:
        core.channels.deliverUncredited(words, at)
        return
      case kind.RELIEVE:
        this.#shard.relieve()
        return
      case kind.EVICT_SESSIONS:
        reading.fetches.sessions.evictUnused(core.nowMs())
        return
    }
    if (metadataVersionOf(words, at) > core.image.version) {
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
        reading.crossShardFetches.onFetch(thread, words, at)
        return
      case kind.WATCH:
        reading.crossShardFetches.onWatch(thread, words, at)
        return
      case kind.CANCEL:
        reading.crossShardFetches.onCancel(thread, words, at)
        return
      case kind.OWNER_CALL:
        reading.ownerCalls.onCall(thread, words, at)
        return
      case kind.WRITE_MARKER:
        coordination.markers.onShardRequest(thread, words, at)
        return
      case kind.CALL:
        shareGroups.get().shares.shards.onMessage(thread, words, at)
        return
      case kind.COORDINATOR_REQUEST:
        coordination.requests.onShardRequest(thread, words, at)
        return
      case kind.COORDINATOR_CANCEL:
        coordination.requests.onShardGone(thread, words, at)
    }
  }

  #accept({ descriptor, listener, addressSlot, isKnown, use }: AcceptedConnection): void {
    this.#onAccepted(descriptor, listener, addressSlot, isKnown, use)
  }

  onMetadataApplied(): void {
    if (this.#parked.length === 0) return
    const parked = this.#parked
    this.#parked = []
    for (const { thread, words } of parked) this.onMessage(thread, words, 0)
  }
}
