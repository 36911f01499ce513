// Calls methods of an object that each shard has. Arguments and results cross as JSON, in bytes that the sender lends.
// That costs some microseconds, so it suits calls that each stand for many records.
//
// Owner: the shard. These messages spend no credit, since a call may wait for long. They keep their order, also while
// memory is short.
import { Queue } from '../../../base/lib/queue.ts'
import type { Pieces } from '../../../base/memory/pieces.ts'
import type { ShardCore } from '../shard-core.ts'
import { CallMessage } from './messages/call.ts'

/** A longer text goes in pieces, so that it never needs much of the arena at once. */
const PIECE_BYTES_MAX = 128 << 10
const MEMORY_RETRY_MS = 5

/** A result has no name. */
type Envelope = [id: number, name: string | null, value: unknown]

export interface ShardCallsOptions
  extends Pick<ShardCore, 'shardIndex' | 'routes' | 'arenas' | 'channels' | 'metadataVersion' | 'nowMs' | 'wake'> {
  pieces: Pieces
}

// biome-ignore lint/suspicious/noExplicitAny: each method has its own types, which `call` keeps.
export class ShardCalls<Target extends Record<keyof Target, (argument: any) => unknown>> {
  readonly #options: ShardCallsOptions
  readonly #target: Target
  readonly #message = new CallMessage()
  readonly #pending = new Map<number, { readonly shard: number; readonly resolve: (result: never) => void }>()
  readonly #unsent = new Queue<{ shard: number; bytes: Uint8Array; isLast: boolean }>()
  /** The pieces of the text that each shard has begun. */
  readonly #begun = new Map<number, Uint8Array[]>()
  #lastId = 0

  constructor(target: Target, options: ShardCallsOptions) {
    this.#target = target
    this.#options = options
  }

  get running(): readonly number[] {
    return this.#options.routes.shards.running
  }

  /** Returns whether that shard has yet to get a message of this one, or to respond to one. */
  isWaitingFor(shard: number): boolean {
    return this.#unsent.length > 0 || [...this.#pending.values()].some((call) => call.shard === shard)
  }

  /**
   * A call to this shard begins before this returns. It also takes the calls to a shard that has ended, since it has
   * just as little of what the caller looks for there. The methods must not throw.
   */
  call<Name extends keyof Target & string>(
    shard: number,
    name: Name,
    argument: Parameters<Target[Name]>[0],
  ): Promise<Awaited<ReturnType<Target[Name]>>> {
    const isHere = shard === this.#options.shardIndex || !this.running.includes(shard)
    if (isHere) return Promise.resolve(this.#target[name](argument) as never)
    return new Promise((resolve) => {
      this.#pending.set(++this.#lastId, { shard, resolve })
      this.#send(shard, [this.#lastId, name, argument])
    })
  }

  onMessage(shard: number, words: Int32Array, at: number): void {
    const { offset, length, isLast } = this.#message.read(words, at)
    const arena = this.#options.arenas[shard]!
    const lent = Buffer.from(arena.bytes.buffer, offset, length)
    const begun = this.#begun.get(shard)
    const text = isLast ? (begun === undefined ? lent : Buffer.concat([...begun, lent])).toString() : null
    if (isLast) this.#begun.delete(shard)
    else this.#begun.set(shard, [...(begun ?? []), Buffer.from(lent)])
    arena.release(arena.blockOf(offset))
    if (text !== null) this.#onEnvelope(shard, JSON.parse(text))
  }

  run(): void {
    if (this.#unsent.length > 0) this.#sendUnsent()
  }

  nextDeadlineMs(): number {
    return this.#unsent.length === 0 ? Number.POSITIVE_INFINITY : this.#options.nowMs() + MEMORY_RETRY_MS
  }

  #onEnvelope(shard: number, [id, name, value]: Envelope): void {
    if (name === null) {
      this.#pending.get(id)!.resolve(value as never)
      this.#pending.delete(id)
    } else {
      const result = this.#target[name as keyof Target](value)
      void Promise.resolve(result).then((settled) => this.#send(shard, [id, null, settled]))
    }
  }

  #send(shard: number, envelope: Envelope): void {
    const bytes = Buffer.from(JSON.stringify(envelope))
    for (let at = 0; at < bytes.length; at += PIECE_BYTES_MAX) {
      const end = at + PIECE_BYTES_MAX
      this.#unsent.push({ shard, bytes: bytes.subarray(at, end), isLast: end >= bytes.length })
    }
    this.#sendUnsent()
    this.#options.wake()
  }

  #sendUnsent(): void {
    const { pieces, channels, metadataVersion } = this.#options
    const message = this.#message
    for (let next = this.#unsent.peek(); next !== undefined; next = this.#unsent.peek()) {
      message.offset = pieces.put(next.bytes)
      if (message.offset < 0) return
      message.length = next.bytes.length
      message.isLast = next.isLast
      message.metadataVersion = metadataVersion()
      channels.send(next.shard, message)
      this.#unsent.shift()
    }
  }
}
