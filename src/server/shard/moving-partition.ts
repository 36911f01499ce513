// Each shard's view of the partition that is moving between two shards. The control thread moves one partition at a
// time (server/broker/threads/partition-mover.ts), and storage/shard-storage/log-moves.ts moves its log.
//
// Owner: the shard. From `hold` on, the shard sends no batch to the partition: new batches wait here, in order, until
// `arrive`. So the log is idle once every shard holds, and no producer's batches are reordered. Reads go on; a read
// that finds the log gone is retried after `arrive`.
//
// Invariant: between `hold` and `arrive` no metadata is applied.
import type { PartitionLog } from '../../storage/log/partition-log.ts'
import type { PartitionRoute } from '../../storage/shard-storage/routes.ts'

/** How long a move waits for the appends in flight. After that the partition stays where it is. */
const QUIET_MS_MAX = 200

interface Moving {
  readonly route: PartitionRoute
  /** The functions that send the waiting batches, oldest first. */
  readonly kept: (() => void)[]
  /** Resolves `PartitionRoute.moved`. */
  readonly resolveMoved: () => void
  /** Resolves `hold`. Null once it has been called. */
  onQuiet: ((isQuiet: boolean) => void) | null
  readonly quietByMs: number
}

export class MovingPartition {
  readonly #nowMs: () => number
  readonly #wake: () => void
  #moving: Moving | null = null

  /** `wake` schedules a tick. */
  constructor(nowMs: () => number, wake: () => void) {
    this.#nowMs = nowMs
    this.#wake = wake
  }

  /** Null while no partition moves. */
  get route(): PartitionRoute | null {
    return this.#moving?.route ?? null
  }

  /**
   * Resolves to true when this shard has no append in flight to the partition, or to false on a timeout. `arrive` must
   * follow.
   */
  hold(route: PartitionRoute): Promise<boolean> {
    let resolveMoved = (): void => undefined
    route.moved = new Promise((resolve) => {
      resolveMoved = resolve
    })
    return new Promise((onQuiet) => {
      this.#moving = { route, kept: [], resolveMoved, onQuiet, quietByMs: this.#nowMs() + QUIET_MS_MAX }
      this.#wake()
    })
  }

  /** Calls `send` when the partition has arrived. */
  keep(send: () => void): void {
    this.#moving!.kept.push(send)
  }

  /** Ends the move. The partition's route already names its owner. */
  arrive(): void {
    const { route, kept, resolveMoved } = this.#moving!
    this.#moving = null
    route.moved = null
    for (const send of kept) send()
    resolveMoved()
    this.#wake()
  }

  /** Called once a tick, after the produce responses. */
  run(nowMs: number): void {
    const moving = this.#moving
    if (moving === null || moving.onQuiet === null) return
    const { route, quietByMs, onQuiet } = moving
    const isQuiet = route.appendsInFlight === 0 && (route.log === null || isSettled(route.log))
    if (!isQuiet && nowMs < quietByMs) return
    moving.onQuiet = null
    onQuiet(isQuiet)
  }

  nextDeadlineMs(): number {
    const moving = this.#moving
    return moving === null || moving.onQuiet === null ? Number.POSITIVE_INFINITY : moving.quietByMs
  }
}

/**
 * Every producer has its response, and the high watermark covers even the records that were acknowledged with acks=1.
 */
function isSettled({ waits, partition, highWatermark, endOffset }: PartitionLog): boolean {
  return waits.appends === 0 && (partition.isr === null || highWatermark === endOffset)
}
