// Runs the steps of long responses between a shard's ticks, and keeps their bytes until they are sent.
//
// Owner: the shard's loop. Responses of a similar size are built one after the other. So a request that waits holds no
// bytes, and a response never waits behind much longer ones.
//
// The bytes of each step go into the arena, and the reactor sends them from there, so that no tick copies the whole
// response. Once clients that read slowly hold their share of the arena, further responses are copied like short ones,
// and the reactor's limits on unsent output apply to them.

import { nextTurn } from '../../base/lib/timers.ts'
import type { Arena } from '../../base/memory/arena.ts'
import { Pieces } from '../../base/memory/pieces.ts'
import type { ColdCall } from '../api/cold-call.ts'
import type { WriteBytes } from '../api/define-api.ts'
import type { Connection } from './connection.ts'
import type { Output } from './output.ts'

/** The responses of one queue differ in size by less than this factor. Four queues then cover 8 million partitions. */
const QUEUE_FACTOR = 8
/** The rest of the arena is left to records. A million partitions with three replicas take 42 MB. */
const ARENA_SHARE = 1 / 4

export class LongResponses {
  readonly #arena: Arena
  /** The last response of each queue, by the logarithm of its number of steps. */
  readonly #queues = new Map<number, Promise<unknown>>()
  /** The pieces of each response that is being built or sent. No two share a block, as their clients' speeds differ. */
  readonly #kept = new Map<ColdCall, { readonly pieces: Pieces; readonly blocks: number[] }>()
  #heldBlocks = 0

  constructor(arena: Arena) {
    this.#arena = arena
  }

  /** Runs one step in each turn of the event loop. It gives up when the connection has closed. */
  run(steps: Iterator<void>, stepCount: number, connection: Pick<Connection, 'isClosed'>): Promise<void> {
    const queue = Math.floor(Math.log(stepCount) / Math.log(QUEUE_FACTOR))
    const build = async (): Promise<void> => {
      do await nextTurn()
      while (!connection.isClosed && !steps.next().done)
    }
    const built = (this.#queues.get(queue) ?? Promise.resolve()).then(build)
    this.#queues.set(
      queue,
      built.catch(() => undefined),
    )
    return built
  }

  /** Copies `bytes`, and keeps them until `call` has finished. The result must be given the shard's `Output`. */
  keep(bytes: Uint8Array, call: ColdCall): WriteBytes {
    const offset = this.#put(bytes, call)
    const { length } = bytes
    if (offset >= 0) return (writer) => (writer as Output).lend(offset, length)
    const copy = bytes.slice()
    return (writer) => writer.writeRaw(copy)
  }

  /** Returns the offset of the copy in the arena, or -1 if there is no room for it. */
  #put(bytes: Uint8Array, call: ColdCall): number {
    const arena = this.#arena
    if (bytes.length > arena.blockBytes || this.#heldBlocks * arena.blockBytes >= arena.bytes.length * ARENA_SHARE) {
      return -1
    }

    const { pieces, blocks } = this.#kept.get(call) ?? this.#begin(call)
    const offset = pieces.put(bytes)
    if (offset < 0) return -1

    // A response has one hold on each of its blocks.
    const block = arena.blockOf(offset)
    if (block === blocks.at(-1)) arena.release(block)
    else {
      blocks.push(block)
      this.#heldBlocks++
    }
    return offset
  }

  #begin(call: ColdCall) {
    const pieces = new Pieces(this.#arena)
    const blocks: number[] = []
    this.#kept.set(call, { pieces, blocks })
    call.lendUntilFinished(() => {
      pieces.close()
      for (const block of blocks) this.#arena.release(block)
      this.#heldBlocks -= blocks.length
      this.#kept.delete(call)
    })
    return { pieces, blocks }
  }
}
