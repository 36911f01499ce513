// Connects the calling thread to the shards as if it were one of them. It has an arena that they map, a ring to and
// from each, and a doorbell. It sends the same messages as a shard (shard/cross-shard/messages/), and serves no
// requests.
//
// Owner: the calling thread. Nothing here blocks. Responses are handled when the doorbell rings, and whenever something
// is sent. No user code runs inside: only promises are settled.

import { Arena, ArenaView } from '../../base/memory/arena.ts'
import { DescriptorHolds } from '../../base/memory/descriptor-holds.ts'
import { Pieces } from '../../base/memory/pieces.ts'
import {
  COUNTER_WORDS,
  EVENT_WORDS,
  type Native,
  type Reactor,
  SEND_WORDS,
  WAIT_NONE,
  WINDOW_WORDS,
} from '../../base/native/contract.ts'
import { SleepFlags } from '../../base/ring/sleep.ts'
import { WATCH_RESPONSE } from '../../server/shard/cross-shard/messages/kinds.ts'
import type { Message, Request } from '../../server/shard/cross-shard/messages/message.ts'
import { relieve } from '../../server/shard/cross-shard/messages/relieve.ts'
import { WatchCancel, WatchMessage } from '../../server/shard/cross-shard/messages/watch.ts'
import { ShardChannels } from '../../server/shard/cross-shard/shard-channels.ts'
import { ringsOf, type SharedMemory } from '../../server/shard/shared-memory.ts'

/** Waking a thread costs as much as filling a batch, so messages share one wake-up until they lend this many bytes. */
const GATHERED_BYTES = 512 << 10
/** This is the minimum for a reactor without sockets. */
const EVENT_ROWS = 128

export interface CallerChannelsOptions {
  native: Native
  shared: SharedMemory
  /** Returns the version of the newest metadata applied on this thread. */
  metadataVersion: () => number
  /** This is called after messages were handled. */
  onTick: () => void
  /** This reports a broken invariant. */
  onFailure: (error: Error) => void
}

interface ReadableMessage {
  read(words: Int32Array, at: number): this
}

export class CallerChannels {
  /** The calling thread's number, which follows those of the shards. */
  readonly own: number
  readonly arena: Arena
  readonly arenas: readonly ArenaView[]
  readonly holds: DescriptorHolds
  readonly channels: ShardChannels
  readonly #pieces: Pieces
  readonly #options: CallerChannelsOptions
  readonly #doorbells: Int32Array
  readonly #sleep: SleepFlags
  readonly #reactor: Reactor
  /** The reject functions of the requests in flight. */
  readonly #waiting = new Set<(reason: Error) => void>()
  #gatheredBytes = 0
  #failure: Error | null = null

  constructor(options: CallerChannelsOptions) {
    this.#options = options
    const { native, shared } = options
    this.own = shared.shards
    this.arena = new Arena(shared.arenas[this.own]!)
    this.arenas = shared.arenas.map((memory, thread) => (thread === this.own ? this.arena : new ArenaView(memory)))
    this.holds = new DescriptorHolds(shared.descriptorHolds)
    this.#pieces = new Pieces(this.arena)
    this.#doorbells = new Int32Array(shared.doorbells)
    this.#sleep = new SleepFlags(shared.sleep)
    this.#reactor = native.createReactor(tablesWithoutSockets(this.arenas, this.own, this.arena), () => this.#tick())
    this.channels = new ShardChannels({
      thread: this.own,
      ...ringsOf(shared, this.own),
      credits: shared.ringCredits,
      sleep: this.#sleep,
      wake: (thread) => native.ringDoorbell(Atomics.load(this.#doorbells, thread) - 1),
      onMessage: (thread, words, at) => {
        if (words[at] === WATCH_RESPONSE) this.channels.deliverUncredited(words, at)
        else this.channels.deliver(thread, words, at)
      },
    })
    Atomics.store(this.#doorbells, this.own, this.#reactor.doorbell + 1)
    this.#sleep.fallAsleep(this.own)
  }

  /**
   * Copies `bytes` into the arena, held once, to be lent to a shard. Returns their offset, or -1 if there is no room
   * now.
   */
  place(bytes: Uint8Array): number {
    const offset = this.#pieces.put(bytes)
    if (offset >= 0) this.#gatheredBytes += bytes.length
    return offset
  }

  /**
   * Handles pending responses, and queues a request. The request leaves at `publish`, or once GATHERED_BYTES are lent.
   */
  send(shard: number, request: Message): void {
    this.channels.poll()
    this.channels.request(shard, request)
    if (this.#gatheredBytes >= GATHERED_BYTES) this.publish()
  }

  /** Publishes the queued requests. */
  publish(): void {
    this.#gatheredBytes = 0
    this.channels.publish()
  }

  /** Sends a request about a partition, and reads the response into the given message. */
  request<Response extends ReadableMessage>(shard: number, request: Request, response: Response): Promise<Response> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== null) throw this.#failure
      const onResponse = (words: Int32Array, at: number) => resolve(response.read(words, at))
      request.ticket = this.#ticket(shard, onResponse, reject)
      request.metadataVersion = this.#options.metadataVersion()
      this.channels.request(shard, request)
      this.publish()
    })
  }

  /**
   * Resolves when the partition's high watermark differs from this one, when the partition is gone, or on `cancel`. It
   * is for a reader that has read up to there.
   */
  watch(shard: number, handle: number, highWatermark: number): { changed: Promise<unknown>; cancel: () => void } {
    const { channels } = this
    const { metadataVersion } = this.#options
    const cancelled = new WatchCancel()
    let isOver = false
    const changed = new Promise<void>((resolve, reject) => {
      if (this.#failure !== null) throw this.#failure
      const onResponse = () => {
        isOver = true
        resolve()
      }
      const request = new WatchMessage()
      cancelled.ticket = request.ticket = this.#ticket(shard, onResponse, reject)
      request.handle = handle
      request.metadataVersion = metadataVersion()
      request.highWatermark = request.fetchOffset = highWatermark
      channels.send(shard, request)
      this.publish()
    })
    const cancel = () => {
      if (isOver || this.#failure !== null) return
      cancelled.metadataVersion = metadataVersion()
      channels.send(shard, cancelled)
      this.publish()
    }
    return { changed, cancel }
  }

  /** Has the shards drain what they hold of the arena. */
  relieve(): void {
    for (let shard = 0; shard < this.own; shard++) this.channels.send(shard, relieve)
    this.publish()
  }

  /** Rejects every request in flight, and every later one. */
  fail(reason: Error): void {
    this.#failure ??= reason
    for (const reject of this.#waiting) reject(reason)
    this.#waiting.clear()
  }

  /** The shards must have stopped. */
  close(): void {
    this.#reactor.close()
  }

  #tick(): void {
    const { channels, own } = this
    try {
      if (this.#failure === null) {
        this.#sleep.awake(own)
        channels.poll()
        this.#options.onTick()
        this.publish()
      }
      this.#reactor.flush(0, WAIT_NONE)
      if (this.#failure !== null) return
      this.#sleep.fallAsleep(own)
      if (!channels.hasMessages() && !channels.hasUnsent()) return
      this.#sleep.awake(own)
      this.#options.native.ringDoorbell(this.#reactor.doorbell)
    } catch (error) {
      this.#options.onFailure(error as Error)
    }
  }

  #ticket(shard: number, onResponse: (words: Int32Array, at: number) => void, reject: (reason: Error) => void): number {
    this.#waiting.add(reject)
    return this.channels.issueTicket(shard, {
      onResponse: (words, at) => {
        this.#waiting.delete(reject)
        onResponse(words, at)
      },
    })
  }
}

/** This reactor only wakes the thread, so it has no room for sockets. */
function tablesWithoutSockets(arenas: readonly ArenaView[], own: number, arena: Arena) {
  return {
    arenas: arenas.map(({ bytes }) => bytes),
    own,
    blockHolders: arena.holders,
    blockBytes: arena.blockBytes,
    window: new Int32Array(WINDOW_WORDS).fill(-1),
    openedWindow: new Int32Array(WINDOW_WORDS).fill(-1),
    events: new Int32Array(EVENT_ROWS * EVENT_WORDS),
    sends: new Int32Array(SEND_WORDS),
    counters: new Int32Array(COUNTER_WORDS),
    frameBytesMax: 0,
    outputBytesMax: 0,
    outputBytesHigh: 0,
    heldOutputBytesMax: 0,
    connectionsMax: 0,
    firstFrameBytesMax: 0,
    firstFrameMs: 0,
    progressMs: 0,
    idleMs: 0,
  }
}
