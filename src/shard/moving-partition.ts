// The partition that is on its way from one shard to another, as every shard sees it. The control thread moves one at a time
// (broker/threads/partition-mover.ts). How its log goes is in storage/log-moves.ts.
//
// Owner: the shard. From `hold` on the shard sends no batch to the partition: new ones wait here, in order, until `arrive`. So the log
// rests when every shard has held, and no producer's batches change their order. Readers go on; those that find the log gone read again
// after `arrive`.
//
// Invariant: between `hold` and `arrive` no metadata is applied.
import type { PartitionLog } from '../log/partition-log.ts'
import type { PartitionRoute } from '../storage/routes.ts'

/** Batches that are under way may take so long to be answered. After that the partition stays where it is. */
const QUIET_MS_MAX = 200

interface Moving {
  readonly route: PartitionRoute
  /** Sends what has waited, oldest first. */
  readonly kept: (() => void)[]
  /** Resolves `PartitionRoute.moved`. */
  readonly tellMoved: () => void
  /** Null once it is told. */
  onQuiet: ((isQuiet: boolean) => void) | null
  readonly quietByMs: number
}

export class MovingPartition {
  readonly #nowMs: () => number
  readonly #wake: () => void
  #moving: Moving | null = null

  /** `wake`: has a tick run soon. */
  constructor(nowMs: () => number, wake: () => void) {
    this.#nowMs = nowMs
    this.#wake = wake
  }

  /** Null while none moves. */
  get route(): PartitionRoute | null {
    return this.#moving?.route ?? null
  }

  /** Resolves to true when no batch is under way from here to the partition; to false if that takes long. `arrive` follows. */
  hold(route: PartitionRoute): Promise<boolean> {
    let tellMoved = (): void => undefined
    route.moved = new Promise((resolve) => {
      tellMoved = resolve
    })
    return new Promise((onQuiet) => {
      this.#moving = { route, kept: [], tellMoved, onQuiet, quietByMs: this.#nowMs() + QUIET_MS_MAX }
      this.#wake()
    })
  }

  /** Has `send` called when the partition has arrived. */
  keep(send: () => void): void {
    this.#moving!.kept.push(send)
  }

  /** The partition is where its route says. */
  arrive(): void {
    const { route, kept, tellMoved } = this.#moving!
    this.#moving = null
    route.moved = null
    for (const send of kept) send()
    tellMoved()
    this.#wake()
  }

  /** Once a tick, after producers were answered. */
  run(nowMs: number): void {
    const moving = this.#moving
    if (moving === null || moving.onQuiet === null) return
    const { route, quietByMs, onQuiet } = moving
    const isQuiet = route.appendsAsked === 0 && (route.log === null || isSettled(route.log))
    if (!isQuiet && nowMs < quietByMs) return
    moving.onQuiet = null
    onQuiet(isQuiet)
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    const moving = this.#moving
    return moving === null || moving.onQuiet === null ? Number.POSITIVE_INFINITY : moving.quietByMs
  }
}

/** Every producer is answered, and the other replicas have what was answered without them. */
function isSettled({ waits, partition, highWatermark, endOffset }: PartitionLog): boolean {
  return waits.appends === 0 && (partition.isr === null || highWatermark === endOffset)
}
